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
constexpr std::chrono::seconds patience(25);

// A failed assertion. Its message is printed as the failure reason.
struct Unmet : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Fails with the given message unless the condition is true.
inline void check(bool holds, const std::string &what) {
  if (!holds) throw Unmet(what);
}

template <class T> std::string shown(const T &value) {
  std::ostringstream out;
  out << value;
  return out.str().size() < 300 ? out.str() : out.str().substr(0, 300) + "…";
}

template <class T> std::string shown(const std::vector<T> &values) {
  std::string all = "[";
  for (const T &value : values) all += (all.size() > 1 ? ", " : "") + shown(value);
  return all + "]";
}

// Fails unless the two values are equal.
template <class A, class B> void same(const A &got, const B &wanted, const std::string &what) {
  if (!(got == wanted)) throw Unmet(what + ": got " + shown(got) + ", expected " + shown(wanted));
}

// Polls until the condition is true. Use it when there is no event to wait for.
inline void eventually(const std::function<bool()> &holds, const std::string &what) {
  const auto end = std::chrono::steady_clock::now() + patience;
  while (!holds()) {
    check(std::chrono::steady_clock::now() < end, what + ": not within " + shown(patience.count()) + " s");
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

// A blocking FIFO queue that other threads fill.
template <class T> class Arrivals {
public:
  void put(T item) {
    std::lock_guard<std::mutex> guard(mutex);
    items.push_back(std::move(item));
    changed.notify_all();
  }

  // Removes and returns the next item, blocking until one is available.
  T next(const std::string &what) {
    std::unique_lock<std::mutex> guard(mutex);
    if (!changed.wait_for(guard, patience, [&] { return !items.empty(); }))
      throw Unmet("no " + what + " within " + shown(patience.count()) + " s");
    T item = std::move(items.front());
    items.pop_front();
    return item;
  }

  // Consumes items until one satisfies `wanted`, and returns that item.
  T until(const std::function<bool(const T &)> &wanted, const std::string &what) {
    for (;;) {
      T item = next(what);
      if (wanted(item)) return item;
    }
  }

  // Returns the number of unconsumed items.
  size_t waiting() {
    std::lock_guard<std::mutex> guard(mutex);
    return items.size();
  }

private:
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<T> items;
};

// A one-shot latch.
class Signal {
public:
  void set() {
    std::lock_guard<std::mutex> guard(mutex);
    happened = true;
    changed.notify_all();
  }

  void wait(const std::string &what) {
    std::unique_lock<std::mutex> guard(mutex);
    if (!changed.wait_for(guard, patience, [&] { return happened; }))
      throw Unmet(what + ": not within " + shown(patience.count()) + " s");
  }

private:
  std::mutex mutex;
  std::condition_variable changed;
  bool happened = false;
};
