<?xml version="1.0" encoding="utf-8"?><testsuites name="pytest tests"><testsuite name="pytest" errors="0" failures="4" skipped="0" tests="4" time="0.112" timestamp="2027-01-07T22:45:40.685803+00:00" hostname="localhost"><testcase classname="test_shop.Shop" name="test_wrong_handler" time="0.001"><failure message="IndexError: tuple index out of range">self = &lt;test_shop.Shop testMethod=test_wrong_handler&gt;

    def test_wrong_handler(self) -&gt; None:
        try:
&gt;           connect()

test_shop.py:33: 
_ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ 

    def connect() -&gt; None:
&gt;       socket.socket().connect(("127.0.0.1", 7000))
E       ConnectionRefusedError: [Errno 111] Connection refused

test_shop.py:6: ConnectionRefusedError

During handling of the above exception, another exception occurred:

self = &lt;test_shop.Shop testMethod=test_wrong_handler&gt;

    def test_wrong_handler(self) -&gt; None:
        try:
            connect()
        except OSError as refused:
&gt;           print(refused.args[7])
                  ^^^^^^^^^^^^^^^
E           IndexError: tuple index out of range

test_shop.py:35: IndexError</failure></testcase><testcase classname="test_shop.Shop" name="test_wrong_refused" time="0.001"><failure message="AssertionError: 3 != 4">self = &lt;test_shop.Shop testMethod=test_wrong_refused&gt;

    def test_wrong_refused(self) -&gt; None:
&gt;       self.assertEqual(3, 4)
E       AssertionError: 3 != 4

test_shop.py:25: AssertionError</failure></testcase><testcase classname="test_shop.Shop" name="test_wrong_source" time="0.001"><failure message="assert 1 == 4&#10; +  where 1 = &lt;built-in method count of list object at 0x7f29032c4b40&gt;(3)&#10; +    where &lt;built-in method count of list object at 0x7f29032c4b40&gt; = [3].count">self = &lt;test_shop.Shop testMethod=test_wrong_source&gt;

    def test_wrong_source(self) -&gt; None:
        refused = [3]
&gt;       assert refused.count(3) == 4
E       assert 1 == 4
E        +  where 1 = &lt;built-in method count of list object at 0x7f29032c4b40&gt;(3)
E        +    where &lt;built-in method count of list object at 0x7f29032c4b40&gt; = [3].count

test_shop.py:29: AssertionError</failure></testcase><testcase classname="test_shop.Shop" name="test_wrong_then_error" time="0.001"><failure message="ConnectionRefusedError: [Errno 111] Connection refused">self = &lt;test_shop.Shop testMethod=test_wrong_then_error&gt;

    def test_wrong_then_error(self) -&gt; None:
        try:
&gt;           self.assertEqual(3, 4)
E           AssertionError: 3 != 4

test_shop.py:39: AssertionError

During handling of the above exception, another exception occurred:

self = &lt;test_shop.Shop testMethod=test_wrong_then_error&gt;

    def test_wrong_then_error(self) -&gt; None:
        try:
            self.assertEqual(3, 4)
        finally:
&gt;           connect()

test_shop.py:41: 
_ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ 

    def connect() -&gt; None:
&gt;       socket.socket().connect(("127.0.0.1", 7000))
E       ConnectionRefusedError: [Errno 111] Connection refused

test_shop.py:6: ConnectionRefusedError</failure></testcase></testsuite></testsuites>