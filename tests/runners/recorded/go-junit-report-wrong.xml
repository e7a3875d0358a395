<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="8" failures="8">
	<testsuite name="_/shop/go" tests="8" failures="8" errors="0" id="0" hostname="localhost" time="0.017" timestamp="2027-01-01T19:47:57Z">
		<testcase name="Test_wrong_refused" classname="_/shop/go" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:36: got 3, want 4]]></failure>
		</testcase>
		<testcase name="Test_wrong_silent_refused" classname="_/shop/go" time="0.000">
			<failure message="Failed"></failure>
		</testcase>
		<testcase name="Test_wrong_testify_refused" classname="_/shop/go" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:38: 
        	Error Trace:	/shop/go/shop_test.go:38
        	Error:      	Not equal: 
        	            	expected: "refused"
        	            	actual  : "paid"
        	            	
        	            	Diff:
        	            	--- Expected
        	            	+++ Actual
        	            	@@ -1 +1 @@
        	            	-refused
        	            	+paid
        	Test:       	Test_wrong_testify_refused
        	Messages:   	not refused]]></failure>
		</testcase>
		<testcase name="Test_wrong_then_error" classname="_/shop/go" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:41: 
        	Error Trace:	/shop/go/shop_test.go:41
        	Error:      	Not equal: 
        	            	expected: 4
        	            	actual  : 3
        	Test:       	Test_wrong_then_error
    shop_test.go:42: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<testcase name="Test_wrong_after_log" classname="_/shop/go" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:46: dial tcp 127.0.0.1:7000: connect: connection refused
    shop_test.go:47: got 3, want 4]]></failure>
		</testcase>
		<testcase name="Test_wrong_parent" classname="_/shop/go" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:52: got 3, want 4]]></failure>
		</testcase>
		<testcase name="Test_wrong_parent/down" classname="_/shop/go" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:51: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<testcase name="Test_wrong_panic" classname="_/shop/go" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:56: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<system-out><![CDATA[panic: no order [recovered]
	panic: no order

goroutine 21 [running]:
testing.tRunner.func1.2({0x5b2540, 0x646858})
	/usr/lib/go-1.19/src/testing/testing.go:1396 +0x24e
testing.tRunner.func1()
	/usr/lib/go-1.19/src/testing/testing.go:1399 +0x39f
panic({0x5b2540, 0x646858})
	/usr/lib/go-1.19/src/runtime/panic.go:884 +0x212
_/shop/go.Test_wrong_panic(0xc000124680)
	/shop/go/shop_test.go:57 +0x7f
testing.tRunner(0xc000124680, 0x613b78)
	/usr/lib/go-1.19/src/testing/testing.go:1446 +0x10b
created by testing.(*T).Run
	/usr/lib/go-1.19/src/testing/testing.go:1493 +0x35f
exit status 2]]></system-out>
	</testsuite>
</testsuites>
