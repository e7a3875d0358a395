import socket
import unittest


def connect() -> None:
    socket.socket().connect(("127.0.0.1", 7000))


class Shop(unittest.TestCase):
    def test_down_plain(self) -> None:
        print("connecting")
        connect()

    def test_down_cause(self) -> None:
        try:
            connect()
        except OSError as error:
            raise RuntimeError("no order") from error

    def test_down_subtest(self) -> None:
        with self.subTest(order=1):
            connect()

    def test_wrong_refused(self) -> None:
        self.assertEqual(3, 4)

    def test_wrong_source(self) -> None:
        refused = [3]
        assert refused.count(3) == 4

    def test_wrong_handler(self) -> None:
        try:
            connect()
        except OSError as refused:
            print(refused.args[7])

    def test_wrong_then_error(self) -> None:
        try:
            self.assertEqual(3, 4)
        finally:
            connect()


class Prepared(unittest.TestCase):
    def setUp(self) -> None:
        connect()

    def test_down_setup(self) -> None:
        pass
