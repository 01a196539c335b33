package harness;

import java.util.LinkedHashMap;
import java.util.Map;

/** Scenarios by name, in the order in which they are printed. */
public final class Registry {
  /** The body of a scenario. */
  public interface Scenario {
    void run(TestContext context) throws Exception;
  }

  final Map<String, Scenario> scenarios = new LinkedHashMap<>();
  final Map<String, String> skipReasons = new LinkedHashMap<>();

  /** Adds a scenario. */
  public Registry add(String name, Scenario scenario) {
    if (scenarios.put(name, scenario) != null)
      throw new IllegalArgumentException("duplicate scenario name: " + name);
    return this;
  }

  /** Records why a scenario that exists in other languages' suites is skipped here. */
  public Registry skip(String name, String reason) {
    skipReasons.put(name, reason);
    return this;
  }
}
