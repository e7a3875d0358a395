<?xml version="1.0" encoding="UTF-8"?>
<testsuite xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:noNamespaceSchemaLocation="https://maven.apache.org/surefire/maven-surefire-plugin/xsd/surefire-test-report.xsd" version="3.0.2" name="ShopTest" time="0.184" tests="3" errors="2" skipped="0" failures="1" flakes="0">
  <testcase name="down_asserted" classname="ShopTest" time="0.079">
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
  </testcase>
  <testcase name="down_cause" classname="ShopTest" time="0.037">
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
  </testcase>
  <testcase name="down_plain" classname="ShopTest" time="0.004">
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
  </testcase>
</testsuite>