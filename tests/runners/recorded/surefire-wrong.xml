<?xml version="1.0" encoding="UTF-8"?>
<testsuite xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:noNamespaceSchemaLocation="https://maven.apache.org/surefire/maven-surefire-plugin/xsd/surefire-test-report.xsd" version="3.0.2" name="ShopTest" time="0.5" tests="3" errors="1" skipped="0" failures="2" flakes="0">
  <testcase name="wrong_then_error" classname="ShopTest" time="0.208">
    <error message="got 3, want 4" type="java.lang.IllegalStateException"><![CDATA[java.lang.IllegalStateException: got 3, want 4
	at ShopTest.wrong_then_error(ShopTest.java:56)
	Suppressed: java.net.ConnectException: Connection refused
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
		at ShopTest.wrong_then_error(ShopTest.java:55)
]]></error>
  </testcase>
  <testcase name="wrong_among_errors" classname="ShopTest" time="0.091">
    <failure message="Multiple Failures (2 failures)&#10;&#9;java.net.ConnectException: Connection refused&#10;&#9;org.opentest4j.AssertionFailedError: expected: &lt;4&gt; but was: &lt;3&gt;" type="org.opentest4j.MultipleFailuresError"><![CDATA[org.opentest4j.MultipleFailuresError: 
Multiple Failures (2 failures)
	java.net.ConnectException: Connection refused
	org.opentest4j.AssertionFailedError: expected: <4> but was: <3>
	at org.junit.jupiter.api.AssertAll.assertAll(AssertAll.java:80)
	at org.junit.jupiter.api.AssertAll.assertAll(AssertAll.java:44)
	at org.junit.jupiter.api.AssertAll.assertAll(AssertAll.java:38)
	at org.junit.jupiter.api.Assertions.assertAll(Assertions.java:3048)
	at ShopTest.wrong_among_errors(ShopTest.java:50)
	Suppressed: java.net.ConnectException: Connection refused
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
		at org.junit.jupiter.api.AssertAll.lambda$assertAll$0(AssertAll.java:68)
		at java.base/java.util.stream.ReferencePipeline$3$1.accept(ReferencePipeline.java:214)
		at java.base/java.util.Spliterators$ArraySpliterator.forEachRemaining(Spliterators.java:1024)
		at java.base/java.util.stream.AbstractPipeline.copyInto(AbstractPipeline.java:570)
		at java.base/java.util.stream.AbstractPipeline.wrapAndCopyInto(AbstractPipeline.java:560)
		at java.base/java.util.stream.AbstractPipeline.evaluate(AbstractPipeline.java:635)
		at java.base/java.util.stream.AbstractPipeline.evaluateToArrayNode(AbstractPipeline.java:291)
		at java.base/java.util.stream.ReferencePipeline.toArray(ReferencePipeline.java:652)
		at java.base/java.util.stream.ReferencePipeline.toArray(ReferencePipeline.java:658)
		at java.base/java.util.stream.ReferencePipeline.toList(ReferencePipeline.java:663)
		at org.junit.jupiter.api.AssertAll.assertAll(AssertAll.java:77)
		... 4 more
	Suppressed: org.opentest4j.AssertionFailedError: expected: <4> but was: <3>
		... 2 more
]]></failure>
  </testcase>
  <testcase name="wrong_refused" classname="ShopTest" time="0.014">
    <failure message="expected: &lt;4&gt; but was: &lt;3&gt;" type="org.opentest4j.AssertionFailedError"><![CDATA[org.opentest4j.AssertionFailedError: expected: <4> but was: <3>
	at org.junit.jupiter.api.Assertions.assertEquals(Assertions.java:569)
	at ShopTest.wrong_refused(ShopTest.java:45)
]]></failure>
  </testcase>
</testsuite>