"""Assertions and wait helpers. Scenarios wait for a condition, never for a fixed time."""
import queue
import time

# Timeout for all waits, long enough for a busy machine. Reaching it fails the scenario.
WAIT_TIMEOUT = 25


class CheckFailed(AssertionError):
    """A failed assertion. Its message is printed as the failure reason."""


def check(condition, message):
    """Fails with the given message unless the condition is true."""
    if not condition:
        raise CheckFailed(message)


def assert_equal(actual, expected, message):
    """Fails unless the two values are equal."""
    check(actual == expected, "%s: got %r, expected %r" % (message, truncate(actual), truncate(expected)))


def truncate(value):
    """Truncates a long value for display."""
    text = repr(value)
    return value if len(text) < 300 else text[:300] + "…"


def assert_raises(error_type, func, *args, **kwargs):
    """Asserts that the call raises exactly this exception class, and returns the exception."""
    try:
        actual = func(*args, **kwargs)
    except Exception as exc:
        if type(exc) is error_type:
            return exc
        raise CheckFailed("expected %s, got %r" % (error_type.__name__, exc)) from exc
    raise CheckFailed("expected %s, but the call returned %r" % (error_type.__name__, truncate(actual)))


class EventRecorder:
    """A callable that records the arguments of each call, in order."""

    def __init__(self):
        self.items = queue.Queue()

    def __call__(self, *args):
        self.items.put(args[0] if len(args) == 1 else args)

    def next(self, description="event"):
        """Removes and returns the next item, blocking until one is available."""
        try:
            return self.items.get(timeout=WAIT_TIMEOUT)
        except queue.Empty:
            raise CheckFailed("no %s within %s s" % (description, WAIT_TIMEOUT)) from None

    def wait_for(self, predicate, description):
        """Consumes items until one satisfies `predicate`, and returns that item."""
        while True:
            item = self.next(description)
            if predicate(item):
                return item

    def assert_empty(self, description="event"):
        """Fails if an unconsumed item exists. Call it only after observing something that comes later."""
        try:
            raise CheckFailed("unexpected %s: %r" % (description, self.items.get_nowait()))
        except queue.Empty:
            pass


def wait_for_event(event, description):
    """Waits for a threading.Event."""
    check(event.wait(WAIT_TIMEOUT), "%s: timed out after %s s" % (description, WAIT_TIMEOUT))


def eventually(predicate, description):
    """Polls until the condition is true. Use it when there is no event to wait for."""
    deadline = time.monotonic() + WAIT_TIMEOUT
    while not predicate():
        check(time.monotonic() < deadline, "%s: timed out after %s s" % (description, WAIT_TIMEOUT))
        time.sleep(0.02)
