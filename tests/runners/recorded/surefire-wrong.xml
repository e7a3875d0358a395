<?xml version="1.0" encoding="UTF-8"?>
<testsuite xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:noNamespaceSchemaLocation="https://maven.apache.org/surefire/maven-surefire-plugin/xsd/surefire-test-report.xsd" name="ShopTest" time="0.308" tests="3" errors="1" skipped="0" failures="2">
  <testcase name="wrong_then_error" classname="ShopTest" time="0.227">
    <error message="got 3, want 4" type="java.lang.IllegalStateException">java.lang.IllegalStateException: got 3, want 4
	at ShopTest.wrong_then_error(ShopTest.java:56)
</error>
  </testcase>
  <testcase name="wrong_among_errors" classname="ShopTest" time="0.031">
    <failure message="Multiple Failures (2 failures)&#10;	java.net.ConnectException: Connection refused&#10;	org.opentest4j.AssertionFailedError: expected: &lt;4&gt; but was: &lt;3&gt;" type="org.opentest4j.MultipleFailuresError"><![CDATA[org.opentest4j.MultipleFailuresError: 
Multiple Failures (2 failures)
	java.net.ConnectException: Connection refused
	org.opentest4j.AssertionFailedError: expected: <4> but was: <3>
	at ShopTest.wrong_among_errors(ShopTest.java:50)
]]></failure>
  </testcase>
  <testcase name="wrong_refused" classname="ShopTest" time="0.007">
    <failure message="expected: &lt;4&gt; but was: &lt;3&gt;" type="org.opentest4j.AssertionFailedError"><![CDATA[org.opentest4j.AssertionFailedError: expected: <4> but was: <3>
	at ShopTest.wrong_refused(ShopTest.java:45)
]]></failure>
  </testcase>
</testsuite>