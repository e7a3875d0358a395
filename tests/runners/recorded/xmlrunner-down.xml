<?xml version="1.0" encoding="UTF-8"?>
<testsuites>
	<testsuite name="test_shop.Prepared-20270107224539" tests="1" file="test_shop.py" time="0.001" timestamp="2027-01-07T22:45:39" failures="0" errors="1" skipped="0">
		<testcase classname="test_shop.Prepared" name="test_down_setup" time="0.001" timestamp="2027-01-07T22:45:39" file="test_shop.py" line="48">
			<error type="ConnectionRefusedError" message="[Errno 111] Connection refused"><![CDATA[Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 46, in setUp
    connect()
    ~~~~~~~^^
  File "/shop/python/test_shop.py", line 6, in connect
    socket.socket().connect(("127.0.0.1", 7000))
    ~~~~~~~~~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^
ConnectionRefusedError: [Errno 111] Connection refused
]]></error>
		</testcase>
	</testsuite>
	<testsuite name="test_shop.Shop-20270107224539" tests="3" file="test_shop.py" time="0.003" timestamp="2027-01-07T22:45:39" failures="0" errors="3" skipped="0">
		<testcase classname="test_shop.Shop" name="test_down_cause" time="0.001" timestamp="2027-01-07T22:45:39" file="test_shop.py" line="14">
			<error type="RuntimeError" message="no order"><![CDATA[Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 16, in test_down_cause
    connect()
    ~~~~~~~^^
  File "/shop/python/test_shop.py", line 6, in connect
    socket.socket().connect(("127.0.0.1", 7000))
    ~~~~~~~~~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^
ConnectionRefusedError: [Errno 111] Connection refused

The above exception was the direct cause of the following exception:

Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 18, in test_down_cause
    raise RuntimeError("no order") from error
RuntimeError: no order
]]></error>
		</testcase>
		<testcase classname="test_shop.Shop" name="test_down_plain" time="0.001" timestamp="2027-01-07T22:45:39" file="test_shop.py" line="10">
			<error type="ConnectionRefusedError" message="[Errno 111] Connection refused"><![CDATA[Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 12, in test_down_plain
    connect()
    ~~~~~~~^^
  File "/shop/python/test_shop.py", line 6, in connect
    socket.socket().connect(("127.0.0.1", 7000))
    ~~~~~~~~~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^
ConnectionRefusedError: [Errno 111] Connection refused
]]></error>
			<system-out><![CDATA[connecting
]]></system-out>
		</testcase>
		<testcase classname="test_shop.Shop" name="test_down_subtest (order=1)" time="0.001" timestamp="2027-01-07T22:45:39" file="test_shop.py" line="20">
			<error type="ConnectionRefusedError" message="[Errno 111] Connection refused"><![CDATA[Traceback (most recent call last):
  File "/shop/python/test_shop.py", line 22, in test_down_subtest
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
