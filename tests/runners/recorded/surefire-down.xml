<?xml version="1.0" encoding="UTF-8"?>
<testsuite xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:noNamespaceSchemaLocation="https://maven.apache.org/surefire/maven-surefire-plugin/xsd/surefire-test-report.xsd" name="ShopTest" time="0.379" tests="3" errors="2" skipped="0" failures="1">
  <testcase name="down_asserted" classname="ShopTest" time="0.246">
    <failure message="Unexpected exception thrown: java.net.ConnectException: Connection refused" type="org.opentest4j.AssertionFailedError">org.opentest4j.AssertionFailedError: Unexpected exception thrown: java.net.ConnectException: Connection refused
	at ShopTest.down_asserted(ShopTest.java:40)
Caused by: java.net.ConnectException: Connection refused
	at ShopTest.connect(ShopTest.java:13)
	at ShopTest.down_asserted(ShopTest.java:40)
</failure>
  </testcase>
  <testcase name="down_cause" classname="ShopTest" time="0.013">
    <error message="no order" type="java.lang.IllegalStateException">java.lang.IllegalStateException: no order
	at ShopTest.down_cause(ShopTest.java:34)
Caused by: java.net.ConnectException: Connection refused
	at ShopTest.connect(ShopTest.java:13)
	at ShopTest.down_cause(ShopTest.java:32)
</error>
  </testcase>
  <testcase name="down_plain" classname="ShopTest" time="0.019">
    <error message="Connection refused" type="java.net.ConnectException">java.net.ConnectException: Connection refused
	at ShopTest.connect(ShopTest.java:13)
	at ShopTest.down_plain(ShopTest.java:26)
</error>
  </testcase>
</testsuite>