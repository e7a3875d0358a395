<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="8" failures="8" errors="0" time="1.607716">
	<testsuite tests="8" failures="8" time="0.025000" name="_/shop/go" timestamp="2027-01-01T19:47:54Z">
		<testcase classname="_/shop/go" name="Test_wrong_refused" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_refused&#xA;    shop_test.go:36: got 3, want 4&#xA;--- FAIL: Test_wrong_refused (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="_/shop/go" name="Test_wrong_silent_refused" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_silent_refused&#xA;--- FAIL: Test_wrong_silent_refused (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="_/shop/go" name="Test_wrong_testify_refused" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_testify_refused&#xA;    shop_test.go:38: &#xA;        &#x9;Error Trace:&#x9;/shop/go/shop_test.go:38&#xA;        &#x9;Error:      &#x9;Not equal: &#xA;        &#x9;            &#x9;expected: &#34;refused&#34;&#xA;        &#x9;            &#x9;actual  : &#34;paid&#34;&#xA;        &#x9;            &#x9;&#xA;        &#x9;            &#x9;Diff:&#xA;        &#x9;            &#x9;--- Expected&#xA;        &#x9;            &#x9;+++ Actual&#xA;        &#x9;            &#x9;@@ -1 +1 @@&#xA;        &#x9;            &#x9;-refused&#xA;        &#x9;            &#x9;+paid&#xA;        &#x9;Test:       &#x9;Test_wrong_testify_refused&#xA;        &#x9;Messages:   &#x9;not refused&#xA;--- FAIL: Test_wrong_testify_refused (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="_/shop/go" name="Test_wrong_then_error" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_then_error&#xA;    shop_test.go:41: &#xA;        &#x9;Error Trace:&#x9;/shop/go/shop_test.go:41&#xA;        &#x9;Error:      &#x9;Not equal: &#xA;        &#x9;            &#x9;expected: 4&#xA;        &#x9;            &#x9;actual  : 3&#xA;        &#x9;Test:       &#x9;Test_wrong_then_error&#xA;    shop_test.go:42: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_wrong_then_error (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="_/shop/go" name="Test_wrong_after_log" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_after_log&#xA;    shop_test.go:46: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;    shop_test.go:47: got 3, want 4&#xA;--- FAIL: Test_wrong_after_log (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="_/shop/go" name="Test_wrong_parent/down" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_parent/down&#xA;    shop_test.go:51: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;    --- FAIL: Test_wrong_parent/down (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="_/shop/go" name="Test_wrong_parent" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_parent&#xA;=== CONT  Test_wrong_parent&#xA;    shop_test.go:52: got 3, want 4&#xA;--- FAIL: Test_wrong_parent (0.00s)&#xA;</failure>
		</testcase>
		<testcase classname="_/shop/go" name="Test_wrong_panic" time="0.000000">
			<failure message="Failed" type="">=== RUN   Test_wrong_panic&#xA;    shop_test.go:56: dial tcp 127.0.0.1:7000: connect: connection refused&#xA;--- FAIL: Test_wrong_panic (0.00s)&#xA;panic: no order [recovered]&#xA;&#x9;panic: no order&#xA;&#xA;goroutine 13 [running]:&#xA;testing.tRunner.func1.2({0x5b2540, 0x646858})&#xA;&#x9;/usr/lib/go-1.19/src/testing/testing.go:1396 +0x24e&#xA;testing.tRunner.func1()&#xA;&#x9;/usr/lib/go-1.19/src/testing/testing.go:1399 +0x39f&#xA;panic({0x5b2540, 0x646858})&#xA;&#x9;/usr/lib/go-1.19/src/runtime/panic.go:884 +0x212&#xA;_/shop/go.Test_wrong_panic(0xc00009d860)&#xA;&#x9;/shop/go/shop_test.go:57 +0x7f&#xA;testing.tRunner(0xc00009d860, 0x613b78)&#xA;&#x9;/usr/lib/go-1.19/src/testing/testing.go:1446 +0x10b&#xA;created by testing.(*T).Run&#xA;&#x9;/usr/lib/go-1.19/src/testing/testing.go:1493 +0x35f&#xA;</failure>
		</testcase>
	</testsuite>
</testsuites>