"""Assertions and wait helpers. Scenarios wait for a condition, never for a fixed time."""
import queue
import time

# Timeout for all waits, long enough for a busy machine. Reaching it fails the scenario.
PATIENCE = 25


class Unmet(AssertionError):
    """A failed assertion. Its message is printed as the failure reason."""


def check(holds, what):
    """Fails with the given message unless the condition is true."""
    if not holds:
        raise Unmet(what)


def equal(got, wanted, what):
    """Fails unless the two values are equal."""
    check(got == wanted, "%s: got %r, expected %r" % (what, brief(got), brief(wanted)))


def brief(value):
    """Truncates a long value for display."""
    text = repr(value)
    return value if len(text) < 300 else text[:300] + "…"


def raises(error, run, *args, **kwargs):
    """Asserts that the call raises exactly this exception class, and returns the exception."""
    try:
        got = run(*args, **kwargs)
    except Exception as caught:
        if type(caught) is error:
            return caught
        raise Unmet("expected %s, got %r" % (error.__name__, caught)) from caught
    raise Unmet("expected %s, got the answer %r" % (error.__name__, brief(got)))


class Events:
    """A callable that records the arguments of each call, in order."""

    def __init__(self):
        self.items = queue.Queue()

    def __call__(self, *args):
        self.items.put(args[0] if len(args) == 1 else args)

    def next(self, what="event"):
        """Removes and returns the next item, blocking until one is available."""
        try:
            return self.items.get(timeout=PATIENCE)
        except queue.Empty:
            raise Unmet("no %s within %s s" % (what, PATIENCE)) from None

    def until(self, wanted, what):
        """Consumes items until one satisfies `wanted`, and returns that item."""
        while True:
            item = self.next(what)
            if wanted(item):
                return item

    def none(self, what="event"):
        """Fails if an unconsumed item exists. Call it only after observing something that comes later."""
        try:
            raise Unmet("an unexpected %s: %r" % (what, self.items.get_nowait()))
        except queue.Empty:
            pass


def happens(event, what):
    """Waits for a threading.Event."""
    check(event.wait(PATIENCE), "%s: not within %s s" % (what, PATIENCE))


def eventually(holds, what):
    """Polls until the condition is true. Use it when there is no event to wait for."""
    end = time.monotonic() + PATIENCE
    while not holds():
        check(time.monotonic() < end, "%s: not within %s s" % (what, PATIENCE))
        time.sleep(0.02)
