"""Authenticates with kazoo and prints the resulting identity: login.py <host:port> <znode to create>"""

import sys

from kazoo.client import KazooClient
from kazoo.security import CREATOR_ALL_ACL

client = KazooClient(sys.argv[1], sasl_options={"mechanism": "GSSAPI", "service": "zookeeper"})
client.start()
client.create(sys.argv[2], acl=CREATOR_ALL_ACL)
print(*(f"{acl.id.scheme}:{acl.id.id}" for acl in client.get_acls(sys.argv[2])[0]))
client.stop()
