<?xml version="1.0" encoding="utf-8"?><testsuites name="pytest tests"><testsuite name="pytest" errors="0" failures="4" skipped="0" tests="5" time="0.120" timestamp="2027-01-07T22:45:39.104680+00:00" hostname="localhost"><testcase classname="test_shop.Shop" name="test_down_cause" time="0.001"><failure message="RuntimeError: no order">self = &lt;test_shop.Shop testMethod=test_down_cause&gt;

    def test_down_cause(self) -&gt; None:
        try:
&gt;           connect()

test_shop.py:16: 
_ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ 

    def connect() -&gt; None:
&gt;       socket.socket().connect(("127.0.0.1", 7000))
E       ConnectionRefusedError: [Errno 111] Connection refused

test_shop.py:6: ConnectionRefusedError

The above exception was the direct cause of the following exception:

self = &lt;test_shop.Shop testMethod=test_down_cause&gt;

    def test_down_cause(self) -&gt; None:
        try:
            connect()
        except OSError as error:
&gt;           raise RuntimeError("no order") from error
E           RuntimeError: no order

test_shop.py:18: RuntimeError</failure></testcase><testcase classname="test_shop.Shop" name="test_down_plain" time="0.001"><failure message="ConnectionRefusedError: [Errno 111] Connection refused">self = &lt;test_shop.Shop testMethod=test_down_plain&gt;

    def test_down_plain(self) -&gt; None:
        print("connecting")
&gt;       connect()

test_shop.py:12: 
_ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ 

    def connect() -&gt; None:
&gt;       socket.socket().connect(("127.0.0.1", 7000))
E       ConnectionRefusedError: [Errno 111] Connection refused

test_shop.py:6: ConnectionRefusedError</failure></testcase><testcase classname="test_shop.Shop" name="test_down_subtest" time="0.002"><failure message="ConnectionRefusedError: [Errno 111] Connection refused">self = &lt;test_shop.Shop testMethod=test_down_subtest&gt;

    def test_down_subtest(self) -&gt; None:
        with self.subTest(order=1):
&gt;           connect()

test_shop.py:22: 
_ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ 

    def connect() -&gt; None:
&gt;       socket.socket().connect(("127.0.0.1", 7000))
E       ConnectionRefusedError: [Errno 111] Connection refused

test_shop.py:6: ConnectionRefusedError</failure></testcase><testcase classname="test_shop.Prepared" name="test_down_setup" time="0.001"><failure message="ConnectionRefusedError: [Errno 111] Connection refused">self = &lt;test_shop.Prepared testMethod=test_down_setup&gt;

    def setUp(self) -&gt; None:
&gt;       connect()

test_shop.py:46: 
_ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ 

    def connect() -&gt; None:
&gt;       socket.socket().connect(("127.0.0.1", 7000))
E       ConnectionRefusedError: [Errno 111] Connection refused

test_shop.py:6: ConnectionRefusedError</failure></testcase></testsuite></testsuites>