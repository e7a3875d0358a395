<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="JUnit Jupiter" tests="3" skipped="0" failures="1" errors="2" time="0.389" hostname="localhost" timestamp="2027-01-07T22:49:11">
<testcase name="down_cause()" classname="ShopTest" time="0.055">
<error message="no order" type="java.lang.IllegalStateException"><![CDATA[java.lang.IllegalStateException: no order
	at ShopTest.down_cause(ShopTest.java:34)
Caused by: java.net.ConnectException: Connection refused
	at java.base/sun.nio.ch.Net.connect0(Native Method)
	at java.base/sun.nio.ch.Net.connect(Net.java:546)
	at java.base/sun.nio.ch.Net.connect(Net.java:535)
	at java.base/sun.nio.ch.NioSocketImpl.connect(NioSocketImpl.java:585)
	at java.base/java.net.SocksSocketImpl.connect(SocksSocketImpl.java:284)
	at java.base/java.net.Socket.connect(Socket.java:659)
	at java.base/java.net.Socket.connect(Socket.java:597)
	at java.base/java.net.Socket.<init>(Socket.java:464)
	at java.base/java.net.Socket.<init>(Socket.java:276)
	at ShopTest.connect(ShopTest.java:13)
	at ShopTest.down_cause(ShopTest.java:32)
]]></error>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:ShopTest]/[method:down_cause()]
display-name: JUnit Jupiter > ShopTest > down_cause()
]]></system-out>
</testcase>
<testcase name="down_asserted()" classname="ShopTest" time="0.156">
<failure message="Unexpected exception thrown: java.net.ConnectException: Connection refused" type="org.opentest4j.AssertionFailedError"><![CDATA[org.opentest4j.AssertionFailedError: Unexpected exception thrown: java.net.ConnectException: Connection refused
	at org.junit.jupiter.api.Assertions.assertDoesNotThrow(Assertions.java:3306)
	at ShopTest.down_asserted(ShopTest.java:40)
Caused by: java.net.ConnectException: Connection refused
	at java.base/sun.nio.ch.Net.connect0(Native Method)
	at java.base/sun.nio.ch.Net.connect(Net.java:546)
	at java.base/sun.nio.ch.Net.connect(Net.java:535)
	at java.base/sun.nio.ch.NioSocketImpl.connect(NioSocketImpl.java:585)
	at java.base/java.net.SocksSocketImpl.connect(SocksSocketImpl.java:284)
	at java.base/java.net.Socket.connect(Socket.java:659)
	at java.base/java.net.Socket.connect(Socket.java:597)
	at java.base/java.net.Socket.<init>(Socket.java:464)
	at java.base/java.net.Socket.<init>(Socket.java:276)
	at ShopTest.connect(ShopTest.java:13)
	at org.junit.jupiter.api.AssertDoesNotThrow.assertDoesNotThrow(AssertDoesNotThrow.java:52)
	at org.junit.jupiter.api.AssertDoesNotThrow.assertDoesNotThrow(AssertDoesNotThrow.java:39)
	... 2 more
]]></failure>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:ShopTest]/[method:down_asserted()]
display-name: JUnit Jupiter > ShopTest > down_asserted()
]]></system-out>
</testcase>
<testcase name="down_plain()" classname="ShopTest" time="0.003">
<error message="Connection refused" type="java.net.ConnectException"><![CDATA[java.net.ConnectException: Connection refused
	at java.base/sun.nio.ch.Net.connect0(Native Method)
	at java.base/sun.nio.ch.Net.connect(Net.java:546)
	at java.base/sun.nio.ch.Net.connect(Net.java:535)
	at java.base/sun.nio.ch.NioSocketImpl.connect(NioSocketImpl.java:585)
	at java.base/java.net.SocksSocketImpl.connect(SocksSocketImpl.java:284)
	at java.base/java.net.Socket.connect(Socket.java:659)
	at java.base/java.net.Socket.connect(Socket.java:597)
	at java.base/java.net.Socket.<init>(Socket.java:464)
	at java.base/java.net.Socket.<init>(Socket.java:276)
	at ShopTest.connect(ShopTest.java:13)
	at ShopTest.down_plain(ShopTest.java:26)
]]></error>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:ShopTest]/[method:down_plain()]
display-name: JUnit Jupiter > ShopTest > down_plain()
]]></system-out>
</testcase>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]
display-name: JUnit Jupiter
]]></system-out>
</testsuite>
