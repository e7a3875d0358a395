<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="8" failures="8">
	<testsuite name="shop" tests="8" failures="8" errors="0" id="0" hostname="localhost" time="0.028" timestamp="2027-01-07T22:45:27Z">
		<testcase name="Test_wrong_refused" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:36: got 3, want 4]]></failure>
		</testcase>
		<testcase name="Test_wrong_silent_refused" classname="shop" time="0.000">
			<failure message="Failed"></failure>
		</testcase>
		<testcase name="Test_wrong_testify_refused" classname="shop" time="0.000">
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
		<testcase name="Test_wrong_then_error" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:41: 
        	Error Trace:	/shop/go/shop_test.go:41
        	Error:      	Not equal: 
        	            	expected: 4
        	            	actual  : 3
        	Test:       	Test_wrong_then_error
    shop_test.go:42: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<testcase name="Test_wrong_after_log" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:46: dial tcp 127.0.0.1:7000: connect: connection refused
    shop_test.go:47: got 3, want 4]]></failure>
		</testcase>
		<testcase name="Test_wrong_parent" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:52: got 3, want 4]]></failure>
		</testcase>
		<testcase name="Test_wrong_parent/down" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:51: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<testcase name="Test_wrong_panic" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:56: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<system-out><![CDATA[panic: no order [recovered, repanicked]

goroutine 28 [running]:
testing.tRunner.func1.2({0x82bc88, 0x633950})
	/usr/local/go/src/testing/testing.go:2125 +0x232
testing.tRunner.func1()
	/usr/local/go/src/testing/testing.go:2128 +0x329
panic({0x82bc88?, 0x633950?})
	/usr/local/go/src/runtime/panic.go:859 +0x125
shop.Test_wrong_panic(0x16516a81688)
	/shop/go/shop_test.go:57 +0x78
testing.tRunner(0x16516a81688, 0x85db18)
	/usr/local/go/src/testing/testing.go:2195 +0xea
created by testing.(*T).Run in goroutine 1
	/usr/local/go/src/testing/testing.go:2260 +0x4d4
exit status 2]]></system-out>
	</testsuite>
</testsuites>
