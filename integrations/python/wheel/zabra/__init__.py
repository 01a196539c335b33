"""A ZooKeeper-compatible server. The test API is in zabra.testing."""
