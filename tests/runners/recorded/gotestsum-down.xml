<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="8" failures="7" errors="0" time="0.011358">
	<testsuite tests="8" failures="7" time="0.011000" name="shop" timestamp="2027-01-07T22:45:21Z">
		<testcase classname="shop" name="Test_down_plain" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_down_plain&#xA;    shop_test.go:17: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_down_plain (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_down_testify" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_down_testify&#xA;    shop_test.go:18: &#xA;        &#x9;Error Trace:&#x9;/shop/go/shop_test.go:18&#xA;        &#x9;Error:      &#x9;Received unexpected error:&#xA;        &#x9;            &#x9;dial tcp 127.0.0.1:7000: connect: connection refused&#xA;        &#x9;Test:       &#x9;Test_down_testify&#xA;        &#x9;Messages:   &#x9;the order&#xA;--- FAIL: Test_down_testify (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_down_lines" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_down_lines&#xA;    shop_test.go:19: no order:&#xA;        dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_down_lines (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_down_printing" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_down_printing&#xA;connecting&#xA;    shop_test.go:23: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_down_printing (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_down_parent/b" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_down_parent/b&#xA;=== PAUSE Test_down_parent/b&#xA;=== CONT  Test_down_parent/b&#xA;    shop_test.go:31: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_down_parent/b (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_down_parent/a" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_down_parent/a&#xA;=== PAUSE Test_down_parent/a&#xA;=== CONT  Test_down_parent/a&#xA;    shop_test.go:31: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_down_parent/a (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_down_parent" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_down_parent&#xA;--- FAIL: Test_down_parent (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_down_parent/fine" time="0.000000"></testcase>
	</testsuite>
</testsuites>