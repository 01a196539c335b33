"""Registers the fixtures with pytest.

The pytest_configure hook is omitted, because it would start a server in every test run.
"""

from zabra.testing import space, zookeeper

__all__ = ["space", "zookeeper"]
