"""Keeps imports working in a project that has replaced its copy of zabra_server.py with the wheel.

The pytest plugin must not import this module, which would then hide a copy that a project still has.
"""

from zabra.testing import Fault, Member, Space, ZabraError, ZabraServer, pytest_configure, space, zookeeper

__all__ = ["Fault", "Member", "Space", "ZabraError", "ZabraServer", "pytest_configure", "space", "zookeeper"]
