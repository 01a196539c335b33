// Assertions and wait helpers. Scenarios wait for a condition, never for a fixed time.
#pragma once
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

// Timeout for all waits, long enough for a busy machine. Reaching it fails the scenario.
constexpr std::chrono::seconds waitTimeout(25);

// A failed assertion. Its message is printed as the failure reason.
struct AssertionFailure : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Fails with the given message unless the condition is true.
inline void check(bool condition, const std::string &message) {
  if (!condition) throw AssertionFailure(message);
}

template <class T> std::string toString(const T &value) {
  std::ostringstream out;
  out << value;
  return out.str().size() < 300 ? out.str() : out.str().substr(0, 300) + "…";
}

template <class T> std::string toString(const std::vector<T> &values) {
  std::string text = "[";
  for (const T &value : values) text += (text.size() > 1 ? ", " : "") + toString(value);
  return text + "]";
}

// Fails unless the two values are equal.
template <class A, class B> void checkEqual(const A &actual, const B &expected, const std::string &message) {
  if (!(actual == expected)) throw AssertionFailure(message + ": got " + toString(actual) + ", expected " + toString(expected));
}

// Polls until the condition is true. Use it when there is no event to wait for.
inline void eventually(const std::function<bool()> &predicate, const std::string &description) {
  const auto deadline = std::chrono::steady_clock::now() + waitTimeout;
  while (!predicate()) {
    check(std::chrono::steady_clock::now() < deadline, description + ": timed out after " + toString(waitTimeout.count()) + " s");
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

// A blocking FIFO queue that other threads fill.
template <class T> class BlockingQueue {
public:
  void put(T item) {
    std::lock_guard<std::mutex> guard(mutex);
    items.push_back(std::move(item));
    changed.notify_all();
  }

  // Removes and returns the next item, blocking until one is available.
  T next(const std::string &description) {
    std::unique_lock<std::mutex> guard(mutex);
    if (!changed.wait_for(guard, waitTimeout, [&] { return !items.empty(); }))
      throw AssertionFailure("timed out waiting for " + description + " after " + toString(waitTimeout.count()) + " s");
    T item = std::move(items.front());
    items.pop_front();
    return item;
  }

  // Consumes items until one satisfies `predicate`, and returns that item.
  T waitFor(const std::function<bool(const T &)> &predicate, const std::string &description) {
    for (;;) {
      T item = next(description);
      if (predicate(item)) return item;
    }
  }

  // Returns the number of unconsumed items.
  size_t size() {
    std::lock_guard<std::mutex> guard(mutex);
    return items.size();
  }

private:
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<T> items;
};

// A one-shot latch.
class Latch {
public:
  void set() {
    std::lock_guard<std::mutex> guard(mutex);
    isSet = true;
    changed.notify_all();
  }

  void wait(const std::string &description) {
    std::unique_lock<std::mutex> guard(mutex);
    if (!changed.wait_for(guard, waitTimeout, [&] { return isSet; }))
      throw AssertionFailure(description + ": timed out after " + toString(waitTimeout.count()) + " s");
  }

private:
  std::mutex mutex;
  std::condition_variable changed;
  bool isSet = false;
};
