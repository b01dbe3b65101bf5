#!/usr/bin/env python3
"""Uses a cluster's Secrets with the client certificate PEM.

    secret-client.py PEM fill ADDRESS COUNT     creates so many
    secret-client.py PEM use VIP ADDRESS...     until it is ended, writes one through each address in turn, and reads
                                                it through all

'use' prints ok, ERROR or down for each request. Only a node's own address can be down, while its API server restarts.
"""
import base64
import concurrent.futures
import http.client
import itertools
import json
import ssl
import sys
import time

SECRETS = "/api/v1/namespaces/default/secrets"
CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)


def connect(address):
    return http.client.HTTPSConnection(address, 6443, timeout=10, context=CONTEXT)


def ask(link, method, path, name=None, text=""):
    body = name and json.dumps({"metadata": {"name": name}, "stringData": {"a": text}})
    link.request(method, path, body, {"Content-Type": "application/json"})
    answer = link.getresponse()
    return answer.status, answer.read().decode()


def fill(address, numbers):
    link = connect(address)
    for number in numbers:
        status, answer = ask(link, "POST", SECRETS, f"many-{number}", "in-plain-words")
        assert status == 201, answer


def has_value(address, can_be_down, text, *request):
    """A server that starts does not know the roles yet, and one that ends refuses."""
    try:
        status, answer = ask(connect(address), *request)
    except (OSError, http.client.HTTPException) as error:
        status, answer = 0, repr(error)
    is_good = status == 200 and base64.b64encode(text.encode()).decode() in answer
    word = "ok" if is_good else "down" if can_be_down and status in (0, 403, 429) else "ERROR"
    print(word, address, request[0], time.strftime("%T"), status, "" if is_good else answer[:200].strip(), flush=True)
    return is_good


def use(addresses):
    ask(connect(addresses[0]), "POST", SECRETS, "in-use")
    for turn, writer in enumerate(itertools.cycle(addresses)):
        text = f"turn {turn}"
        if has_value(writer, writer != addresses[0], text, "PUT", SECRETS + "/in-use", "in-use", text):
            for reader in addresses:
                has_value(reader, reader != addresses[0], text, "GET", SECRETS + "/in-use")
        time.sleep(0.5)


CONTEXT.check_hostname = False
CONTEXT.verify_mode = ssl.CERT_NONE
CONTEXT.load_cert_chain(sys.argv[1])
if sys.argv[2] == "use":
    use(sys.argv[3:])
else:
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda first: fill(sys.argv[3], range(first, int(sys.argv[4]), 4)), range(4)))
