<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="8" failures="8" errors="0" time="0.038548">
	<testsuite tests="8" failures="8" time="0.039000" name="shop" timestamp="2027-01-07T22:45:25Z">
		<testcase classname="shop" name="Test_wrong_refused" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_refused&#xA;    shop_test.go:36: got 3, want 4&#xA;--- FAIL: Test_wrong_refused (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_wrong_silent_refused" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_silent_refused&#xA;--- FAIL: Test_wrong_silent_refused (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_wrong_testify_refused" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_testify_refused&#xA;    shop_test.go:38: &#xA;        &#x9;Error Trace:&#x9;/shop/go/shop_test.go:38&#xA;        &#x9;Error:      &#x9;Not equal: &#xA;        &#x9;            &#x9;expected: &#34;refused&#34;&#xA;        &#x9;            &#x9;actual  : &#34;paid&#34;&#xA;        &#x9;            &#x9;&#xA;        &#x9;            &#x9;Diff:&#xA;        &#x9;            &#x9;--- Expected&#xA;        &#x9;            &#x9;+++ Actual&#xA;        &#x9;            &#x9;@@ -1 +1 @@&#xA;        &#x9;            &#x9;-refused&#xA;        &#x9;            &#x9;+paid&#xA;        &#x9;Test:       &#x9;Test_wrong_testify_refused&#xA;        &#x9;Messages:   &#x9;not refused&#xA;--- FAIL: Test_wrong_testify_refused (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_wrong_then_error" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_then_error&#xA;    shop_test.go:41: &#xA;        &#x9;Error Trace:&#x9;/shop/go/shop_test.go:41&#xA;        &#x9;Error:      &#x9;Not equal: &#xA;        &#x9;            &#x9;expected: 4&#xA;        &#x9;            &#x9;actual  : 3&#xA;        &#x9;Test:       &#x9;Test_wrong_then_error&#xA;    shop_test.go:42: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_wrong_then_error (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_wrong_after_log" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_after_log&#xA;    shop_test.go:46: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;    shop_test.go:47: got 3, want 4&#xA;--- FAIL: Test_wrong_after_log (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_wrong_parent/down" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_parent/down&#xA;    shop_test.go:51: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_wrong_parent/down (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_wrong_parent" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_parent&#xA;    shop_test.go:52: got 3, want 4&#xA;--- FAIL: Test_wrong_parent (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="shop" name="Test_wrong_panic" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_panic&#xA;    shop_test.go:56: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_wrong_panic (0.00s)&#xA;panic: no order [recovered, repanicked]&#xA;&#xA;goroutine 28 [running]:&#xA;testing.tRunner.func1.2({0x82bc88, 0x633950})&#xA;&#x9;/usr/local/go/src/testing/testing.go:2125 +0x232&#xA;testing.tRunner.func1()&#xA;&#x9;/usr/local/go/src/testing/testing.go:2128 +0x329&#xA;panic({0x82bc88?, 0x633950?})&#xA;&#x9;/usr/local/go/src/runtime/panic.go:859 +0x125&#xA;shop.Test_wrong_panic(0x2a22e8b09688)&#xA;&#x9;/shop/go/shop_test.go:57 +0x78&#xA;testing.tRunner(0x2a22e8b09688, 0x85db18)&#xA;&#x9;/usr/local/go/src/testing/testing.go:2195 +0xea&#xA;created by testing.(*T).Run in goroutine 1&#xA;&#x9;/usr/local/go/src/testing/testing.go:2260 +0x4d4&#xA;</failure>
		</testcase>
	</testsuite>
</testsuites>