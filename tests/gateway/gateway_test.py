"""gateway_test.py GATEWAY: tests examples/gateway by playing its clients and its backend.

The virtual clock does not reach Asio's timers. Instead, the backend decides when a call ends, and the gateway's timeouts
are longer than the test unless they are its subject.
"""

import asyncio
import collections
import os
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

PATIENCE = 120  # In seconds, for something that happens promptly unless there is a bug.


async def until(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        await asyncio.sleep(0.02)


async def get(port, path):
    """Returns the status code, or None if the gateway has closed the connection without one."""
    try:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
    except ConnectionError:
        return None
    try:
        writer.write(f"GET {path} HTTP/1.0\r\n\r\n".encode())
        response = await asyncio.wait_for(reader.read(), PATIENCE)
        return int(response.split()[1]) if response else None
    except ConnectionError:
        return None
    finally:
        writer.close()


class Gateway(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.home = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.home)
        self.socket = self.home / "redis"
        server = os.environ.get("TRANCA_TEST_SERVER", "redis-server")
        self.redis = self.start([server, "--port", "0", "--unixsocket", self.socket, "--save", ""])
        await until(self.socket.exists)

        self.active = collections.Counter()
        self.most_active = 0
        self.may_finish = asyncio.Event()
        self.backend = await asyncio.start_server(self.serve, "127.0.0.1", 0, backlog=1000)
        self.addCleanup(self.backend.close)

    async def asyncTearDown(self):
        self.may_finish.set()
        await until(lambda: self.active_calls() == 0)

    async def serve(self, reader, writer):
        """Holds each call until `may_finish`, except those of the account "free"."""
        request = await reader.read(1000)
        self.active[request] += 1
        self.most_active = max(self.most_active, self.active[request])
        if b"/free" not in request:
            await self.may_finish.wait()
        await asyncio.sleep(0.02)
        self.active[request] -= 1
        writer.write(b"HTTP/1.0 200 OK\r\n\r\n")
        writer.close()

    def active_calls(self):
        return sum(self.active.values())

    def start(self, command, **options):
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL, cwd=self.home, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    async def start_gateway(self, seconds=1000, redis_timeout="1000s"):
        url = f"unix://{self.socket}?command_timeout={redis_timeout}&connect_timeout={redis_timeout}"
        backend_port = self.backend.sockets[0].getsockname()[1]
        with tempfile.NamedTemporaryFile(dir=self.home, delete=False) as log:
            gateway = self.start([GATEWAY, url, "0", str(backend_port), str(seconds)], stderr=log)
        gateway.log = Path(log.name)
        await until(lambda: "\n" in gateway.log.read_text())
        gateway.port = int(gateway.log.read_text().split()[-1])
        return gateway

    async def shut_down(self, gateway):
        gateway.terminate()
        await until(lambda: gateway.poll() is not None)
        self.assertEqual(gateway.returncode, 0, gateway.log.read_text()[-8000:])

    def key_count(self):
        return int(subprocess.check_output(["redis-cli", "-s", self.socket, "DBSIZE"]))

    def send_requests(self, gateway, count, accounts):
        return [asyncio.create_task(get(gateway.port, f"/account{i % accounts}")) for i in range(count)]

    async def test_two_copies_share_the_limit_and_serve_a_free_account_meanwhile(self):
        first, second = await self.start_gateway(), await self.start_gateway()
        requests = self.send_requests(first, 500, accounts=20) + self.send_requests(second, 500, accounts=20)
        await until(lambda: self.active_calls() >= 100)
        for gateway in first, second:
            self.assertEqual(await get(gateway.port, "/free"), 200)
        self.may_finish.set()
        self.assertEqual(await asyncio.gather(*requests), [200] * 1000)
        self.assertEqual(self.most_active, 5)

    async def test_keeps_answering_while_redis_is_frozen(self):
        gateway = await self.start_gateway()
        requests = self.send_requests(gateway, 1000, accounts=20)
        await until(lambda: self.active_calls() == 100)
        self.redis.send_signal(signal.SIGSTOP)
        self.may_finish.set()
        await until(lambda: sum(each.done() for each in requests) >= 100)  # Although their releases hang.
        self.assertEqual(await get(gateway.port, "/"), 200)
        self.redis.send_signal(signal.SIGCONT)
        self.assertEqual(await asyncio.gather(*requests), [200] * 1000)

    async def test_leaves_no_key_if_it_is_shut_down_under_load(self):
        for accounts in 20, 1000:  # Among waiters, and among attempts that succeed.
            gateway = await self.start_gateway()
            earlier_calls = self.active_calls()
            requests = self.send_requests(gateway, 1000, accounts)
            await until(lambda: self.active_calls() >= earlier_calls + 100)
            self.assertGreater(self.key_count(), 0)
            await self.shut_down(gateway)
            self.assertEqual(self.key_count(), 0)
            for each in requests:
                each.cancel()

    async def test_does_not_send_overdue_attempts(self):
        gateway = await self.start_gateway(seconds=1, redis_timeout="500ms")
        self.redis.send_signal(signal.SIGSTOP)
        self.assertEqual(await asyncio.gather(*self.send_requests(gateway, 200, accounts=1)), [503] * 200)
        self.assertIn("waiting for a thread", gateway.log.read_text())
        await self.shut_down(gateway)

    async def test_ends_a_call_that_outlasts_its_permit(self):
        gateway = await self.start_gateway(seconds=1)
        for _ in range(10):  # On a busy machine, the permit may expire even before the call begins.
            status = await get(gateway.port, "/slow")
            if self.active_calls() > 0:
                break
        self.assertGreater(self.active_calls(), 0)
        self.assertEqual(status, 502)


if __name__ == "__main__":
    GATEWAY = os.path.abspath(sys.argv.pop(1))
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    unittest.main(warnings="ignore")
