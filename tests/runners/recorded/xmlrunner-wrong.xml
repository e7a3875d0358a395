<?xml version="1.0" encoding="UTF-8"?>
<testsuites>
	<testsuite name="test_shop.Shop-20270107224541" tests="4" file="test_shop.py" time="0.005" timestamp="2027-01-07T22:45:41" failures="2" errors="2" skipped="0">
		<testcase classname="test_shop.Shop" name="test_wrong_refused" time="0.001" timestamp="2027-01-07T22:45:41" file="test_shop.py" line="24">
			<failure type="AssertionError" message="3 != 4"><![CDATA[Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 25, in test_wrong_refused
    self.assertEqual(3, 4)
    ~~~~~~~~~~~~~~~~^^^^^^
AssertionError: 3 != 4
]]></failure>
		</testcase>
		<testcase classname="test_shop.Shop" name="test_wrong_source" time="0.000" timestamp="2027-01-07T22:45:41" file="test_shop.py" line="27">
			<failure type="AssertionError" message=""><![CDATA[Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 29, in test_wrong_source
    assert refused.count(3) == 4
           ^^^^^^^^^^^^^^^^^^^^^
AssertionError
]]></failure>
		</testcase>
		<testcase classname="test_shop.Shop" name="test_wrong_handler" time="0.002" timestamp="2027-01-07T22:45:41" file="test_shop.py" line="31">
			<error type="IndexError" message="tuple index out of range"><![CDATA[Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 33, in test_wrong_handler
    connect()
    ~~~~~~~^^
  File "/shop/python/test_shop.py", line 6, in connect
    socket.socket().connect(("127.0.0.1", 7000))
    ~~~~~~~~~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^
ConnectionRefusedError: [Errno 111] Connection refused

During handling of the above exception, another exception occurred:

Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 35, in test_wrong_handler
    print(refused.args[7])
          ~~~~~~~~~~~~^^^
IndexError: tuple index out of range
]]></error>
		</testcase>
		<testcase classname="test_shop.Shop" name="test_wrong_then_error" time="0.001" timestamp="2027-01-07T22:45:41" file="test_shop.py" line="37">
			<error type="ConnectionRefusedError" message="[Errno 111] Connection refused"><![CDATA[Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 39, in test_wrong_then_error
    self.assertEqual(3, 4)
    ~~~~~~~~~~~~~~~~^^^^^^
AssertionError: 3 != 4

During handling of the above exception, another exception occurred:

Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 41, in test_wrong_then_error
    connect()
    ~~~~~~~^^
  File "/shop/python/test_shop.py", line 6, in connect
    socket.socket().connect(("127.0.0.1", 7000))
    ~~~~~~~~~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^
ConnectionRefusedError: [Errno 111] Connection refused
]]></error>
		</testcase>
	</testsuite>
</testsuites>
