"""Tokens and certificates of real nodes, and the faults of a stand-in server."""

import hashlib
import http.client
import http.server
import json
import os
import pickle
import ssl
import threading
import unittest
from unittest import mock

import skein
from support import NODES, ClientTest, cli

CONTENT = b"hello world"
CID = "bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e"


class Nodes(ClientTest):
    def test_finds_nodes_as_the_command_line_does(self):
        def name(**options):
            return skein.Client(**options).request("GET", "/api/v1/status")["node"]["name"]

        self.assertEqual(name(), "n0")
        self.assertEqual(name(data_dir=NODES[2]["dataDir"]), "n2")
        with mock.patch.dict(
            os.environ, SKEIN_API=NODES[1]["url"], SKEIN_DATA_DIR=NODES[2]["dataDir"]
        ):
            self.assertEqual(name(), "n1")
        with mock.patch.dict(os.environ, XDG_DATA_HOME=str(self.root)):
            self.assertRaisesRegex(skein.UnreachableError, "no local node", name)
        self.assertRaises(skein.ConfigurationError, name, api="localhost:8080")

    def test_falls_back_to_a_named_data_directory(self):
        def name(client):
            return client.request("GET", "/api/v1/status")["node"]["name"]

        server = http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
        url = f"http://127.0.0.1:{server.server_port}"
        with mock.patch.dict(os.environ, SKEIN_API=url, SKEIN_DATA_DIR=NODES[2]["dataDir"]):
            threading.Thread(target=lambda: server.get_request()[0].close()).start()
            reached = skein.Client(retry_for=0)
            self.assertRaises(skein.UnreachableError, name, reached)
            server.server_close()
            self.assertRaises(skein.UnreachableError, name, reached)
            self.assertRaises(skein.UnreachableError, name, skein.Client(url))
            with self.assertLogs("skein", "WARNING"):
                self.assertEqual(name(skein.Client()), "n2")
        with mock.patch.dict(os.environ, SKEIN_API=url):
            self.assertRaises(skein.UnreachableError, name, skein.Client())

    def test_roles(self):
        token = json.loads(cli("token", "create", "reader", "--role", "viewer", "-o", "json"))[
            "token"
        ]
        client = skein.Client(NODES[0]["url"], token=token)
        self.assertRaises(skein.UnauthorizedError, client.submit, "modules: {a: {run: 'true'}}")

    def test_certificates(self):
        url = NODES[1]["url"].replace("http:", "https:")
        pem = ssl.get_server_certificate(("127.0.0.1", int(url.rpartition(":")[2])))
        pin = hashlib.sha256(ssl.PEM_cert_to_DER_cert(pem)).hexdigest()
        skein.Client(url, tls_fingerprint=f"sha256:{pin.upper()}").request("GET", "/api/v1/status")
        for address, wrong in [(url, None), (url, "0" * 64), (NODES[1]["url"], pin)]:
            with self.assertRaises(skein.UntrustedError):
                skein.Client(address, tls_fingerprint=wrong).request("GET", "/api/v1/status")


class Faults(ClientTest):
    def serve(self, *answers):
        """Starts a server that sends these (status, body, declared length) in turn."""
        requests, waiting = [], list(answers)

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):
                requests.append((self.path, self.headers, self.client_address))
                status, body, length = waiting.pop(0) if waiting else (503, b"", 0)
                self.send_response(status)
                if status == 429 and b"busy" not in body:
                    self.send_header("X-Skein-Rate-Limit", "60")
                    self.send_header("Retry-After", "7")
                self.send_header("Content-Length", str(length or len(body)))
                self.end_headers()
                self.wfile.write(body)
                self.close_connection = length > len(body)

            do_POST = do_GET

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}", requests

    def artifact(self, url, name="file"):
        transport = skein.Client(url, discover=False, retry_for=30).transport
        return skein.Artifact(
            transport, "m", "a", {"kind": "file", "cid": CID, "name": name, "size": 11}
        )

    def test_a_write_keeps_its_key_and_the_connection_is_reused(self):
        first, to_first = self.serve((200, b"{", 2))
        second, to_second = self.serve(
            (503, b'{"code":"NO_LEADER"}', 0), (200, b"1", 0), (200, b"2", 0)
        )
        client = skein.Client([first, second], discover=False)
        self.assertEqual([client.request("POST", "/x"), client.request("POST", "/x")], [1, 2])
        *repeated, other = [headers["Idempotency-Key"] for _, headers, _ in to_first + to_second]
        self.assertEqual(len(set(repeated)), 1)
        self.assertNotIn(other, repeated)
        self.assertEqual(len({address for _, _, address in to_second}), 1)

    def test_a_write_stays_with_a_node_that_may_have_recorded_it(self):
        for problem, expected in [(b"", "stayed"), (b',"unrecorded":true', "moved")]:
            refusal = (503, b'{"code":"NO_QUORUM"%s}' % problem, 0)
            first, _ = self.serve(refusal, (200, b'"stayed"', 0))
            second, _ = self.serve((200, b'"moved"', 0))
            client = skein.Client([first, second], discover=False)
            self.assertEqual(client.request("POST", "/x"), expected)

    def test_only_several_named_nodes_require_a_quorum(self):
        url, requests = self.serve((200, b"1", 0), (200, b"1", 0))
        for api in (url, [url, NODES[0]["url"]]):
            skein.Client(api, discover=False).request("GET", "/x")
        self.assertEqual([each[1]["X-Skein-Quorum"] for each in requests], [None, "required"])

    def test_a_proxy_is_reported_with_its_status_and_address(self):
        url, _ = self.serve((413, b"<html>", 0), (504, b"<html>", 0))
        client = skein.Client(url, discover=False, retry_for=0)
        with self.assertRaisesRegex(skein.ApiError, f"{url}.*413.*\n.*client_max_body_size"):
            client.request("POST", "/x")
        with self.assertRaisesRegex(skein.UnreachableError, f"{url}.*504.*may have been applied"):
            client.request("POST", "/x")

    def test_a_proxys_own_error_is_an_api_error_with_an_unknown_outcome(self):
        url, requests = self.serve((500, b"<html>", 0))
        with self.assertRaisesRegex(skein.ApiError, "500.*may have been applied") as caught:
            skein.Client(url, discover=False, retry_for=0).request("POST", "/x")
        error = pickle.loads(pickle.dumps(caught.exception))
        self.assertIsInstance(error, skein.UnreachableError)
        self.assertEqual(error.status, 500)
        self.assertEqual(error.request_key, requests[0][1]["Idempotency-Key"])

    def test_a_write_is_repeated_with_its_key_after_any_5xx_of_a_proxy(self):
        url, requests = self.serve((500, b"<html>", 0), (521, b"<html>", 0), (200, b"1", 0))
        self.assertEqual(skein.Client(url, discover=False).request("POST", "/x"), 1)
        self.assertEqual(len({headers["Idempotency-Key"] for _, headers, _ in requests}), 1)

    def test_a_proxys_404_is_waited_out_only_where_a_node_has_responded(self):
        missing = (404, b"404 page not found", 0)
        url, _ = self.serve(missing, (200, b"1", 0), missing, (200, b"2", 0), missing)
        client = skein.Client(url, discover=False)
        self.assertRaisesRegex(skein.NotFoundError, "not a Skein node", client.request, "GET", "/x")
        self.assertEqual([client.request("GET", "/x"), client.request("POST", "/x")], [1, 2])
        client.transport.retry_for = 0
        with self.assertRaisesRegex(skein.UnreachableError, "404.*may have been applied"):
            client.request("POST", "/x")

    def test_a_proxys_lasting_404_is_also_not_found(self):
        url, _ = self.serve((200, b"1", 0), (404, b"<html>", 0))
        client = skein.Client(url, discover=False, retry_for=0)
        client.request("GET", "/x")
        self.assertRaises(skein.NotFoundError, client.request, "GET", "/x")

    def test_a_busy_cluster_is_waited_for_beyond_retry_for(self):
        busy = (429, b'{"code":"LIMIT_EXCEEDED","retryable":true,"detail":"busy"}', 0)
        url, requests = self.serve(busy, busy, (200, b"1", 0))
        self.assertEqual(skein.Client(url, discover=False, retry_for=0).request("POST", "/x"), 1)
        self.assertEqual(len({headers["Idempotency-Key"] for _, headers, _ in requests}), 1)

    def test_a_request_beyond_the_rate_is_repeated_after_retry_after(self):
        url, _ = self.serve((429, b'{"code":"LIMIT_EXCEEDED","retryable":true}', 0), (200, b"1", 0))
        client = skein.Client(url, discover=False, retry_for=0)
        with mock.patch("time.sleep") as sleep:
            self.assertEqual(client.request("POST", "/x"), 1)
        sleep.assert_called_once_with(7)

    def test_a_refused_request_is_repeated_only_if_its_token_was_replaced(self):
        refusal = (401, b'{"code":"UNAUTHORISED"}', 0)
        url, requests = self.serve(refusal, (200, b"1", 0), refusal)
        self.write({"token": "old"})
        client = skein.Client(url, discover=False, retry_for=0)
        receive = http.client.HTTPConnection.getresponse

        def rotate_and_receive(connection):
            self.write({"token": "new"})
            return receive(connection)

        with mock.patch.dict(os.environ, SKEIN_HTTP_TOKEN_FILE=str(self.root / "token")):
            with mock.patch("http.client.HTTPConnection.getresponse", rotate_and_receive):
                self.assertEqual(client.request("POST", "/x"), 1)
            self.assertRaises(skein.UnauthorizedError, client.request, "POST", "/x")
        tokens = [headers["Authorization"] for _, headers, _ in requests]
        self.assertEqual(tokens, ["Bearer old", "Bearer new", "Bearer new"])

    def test_an_unknown_outcome_names_its_key(self):
        url, requests = self.serve((200, b"{", 2))
        with self.assertRaises(skein.UnreachableError) as caught:
            skein.Client(url, discover=False, retry_for=0).request("POST", "/x")
        self.assertEqual(caught.exception.request_key, requests[0][1]["Idempotency-Key"])

    def test_a_reported_address_gets_no_token_unless_its_node_responds(self):
        stranger, requests = self.serve((200, b"{}", 0))
        nodes = [{"nodeId": "id", "state": "alive", "capabilities": {"httpUrls": [stranger]}}]
        url, _ = self.serve((200, b"1", 0), (200, json.dumps({"nodes": nodes}).encode(), 0))
        client = skein.Client(url, token="secret", retry_for=0)
        client.request("GET", "/x")
        self.assertRaisesRegex(
            skein.UnreachableError, "another server", client.request, "GET", "/x"
        )
        self.assertEqual(
            [(path, headers["Authorization"]) for path, headers, _ in requests], [("/livez", None)]
        )

    def test_a_download_resumes(self):
        url, requests = self.serve((200, CONTENT[:4], 11), (206, CONTENT[4:], 0))
        self.assertEqual(self.artifact(url).download(self.root).read_bytes(), CONTENT)
        self.assertEqual(requests[1][1]["Range"], "bytes=4-")

    def test_a_damaged_download_leaves_the_old_file(self):
        self.write({"file": "old"})
        url, _ = self.serve((200, b"hello w0rld", 0))
        self.assertRaisesRegex(
            skein.ResultError, "does not match", self.artifact(url).download, self.root
        )
        self.assertRaisesRegex(
            skein.ResultError, "leaves", self.artifact(url, "../x").download, self.root
        )
        self.assertEqual(
            [(each.name, each.read_text()) for each in self.root.iterdir()], [("file", "old")]
        )


unittest.main()
