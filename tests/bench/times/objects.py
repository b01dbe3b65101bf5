#!/usr/bin/env python3
"""objects.py SERVER PEM FROM TO: creates what grows a cluster from one size to the other. No scheduler takes these pods."""
import base64
import http.client
import json
import os
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor

WRITERS = 4
server, pem, start, end = *sys.argv[1:3], *map(int, sys.argv[3:])
tls = ssl._create_unverified_context(certfile=pem)


def noise(size):
    return base64.b64encode(os.urandom(size)).decode()


def pod():
    variables = [{"name": f"SETTING_{k}", "value": noise(30)} for k in range(20)]
    return {"spec": {"schedulerName": "none", "containers": [{"name": "c", "image": "registry.invalid/app:1", "env": variables}]}}


KINDS = [("pods", 200, pod), ("secrets", 200, lambda: {"data": {"tls.key": noise(2400)}}),
         ("configmaps", 20, lambda: {"binaryData": {"blob": noise(700_000)}})]


def write(share):
    api = http.client.HTTPSConnection(server, context=tls, timeout=60)
    for kind, count, fields in KINDS:
        for i in range(count * start + share, count * end, WRITERS):
            body = {"metadata": {"name": f"load-{i}", "labels": {"app": f"a{i % 50}"}}} | fields()
            api.request("POST", f"/api/v1/namespaces/default/{kind}", json.dumps(body), {"Content-Type": "application/json"})
            answer = api.getresponse()
            text = answer.read()
            assert answer.status == 201, text[:300]


list(ThreadPoolExecutor(WRITERS).map(write, range(WRITERS)))
