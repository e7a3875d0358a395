<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="8" failures="7">
	<testsuite name="shop" tests="8" failures="7" errors="0" id="0" hostname="localhost" time="0.012" timestamp="2027-01-07T22:45:23Z">
		<testcase name="Test_down_plain" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:17: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<testcase name="Test_down_testify" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:18: 
        	Error Trace:	/shop/go/shop_test.go:18
        	Error:      	Received unexpected error:
        	            	dial tcp 127.0.0.1:7000: connect: connection refused
        	Test:       	Test_down_testify
        	Messages:   	the order]]></failure>
		</testcase>
		<testcase name="Test_down_lines" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:19: no order:
        dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<testcase name="Test_down_printing" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[connecting
    shop_test.go:23: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<testcase name="Test_down_parent" classname="shop" time="0.000">
			<failure message="Failed"></failure>
		</testcase>
		<testcase name="Test_down_parent/fine" classname="shop" time="0.000">
			<system-out><![CDATA[    shop_test.go:27: nothing to do]]></system-out>
		</testcase>
		<testcase name="Test_down_parent/a" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:31: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<testcase name="Test_down_parent/b" classname="shop" time="0.000">
			<failure message="Failed"><![CDATA[    shop_test.go:31: dial tcp 127.0.0.1:7000: connect: connection refused]]></failure>
		</testcase>
		<system-out><![CDATA[exit status 1]]></system-out>
	</testsuite>
</testsuites>
