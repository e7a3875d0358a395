<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="Mocha Tests" time="0.012" tests="6" failures="3">
  <testsuite name="Root Suite" timestamp="2027-01-07T22:48:23" tests="0" time="0.000" failures="0">
  </testsuite>
  <testsuite name="shop" timestamp="2027-01-07T22:48:23" tests="5" file="/shop/javascript/shop.test.js" time="0.010" failures="2">
    <testcase name="shop down plain" time="0.006" classname="down plain">
      <failure message="connect ECONNREFUSED 127.0.0.1:7000" type="Error"><![CDATA[Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16)]]></failure>
    </testcase>
    <testcase name="shop down cause" time="0.001" classname="down cause">
      <failure message="no order" type="Error"><![CDATA[Error: no order
    at /shop/javascript/shop.test.js:9:68
    at process.processTicksAndRejections (node:internal/process/task_queues:104:5)]]></failure>
    </testcase>
  </testsuite>
  <testsuite name="prepared" timestamp="2027-01-07T22:48:23" tests="1" file="/shop/javascript/shop.test.js" time="0.001" failures="1">
    <testcase name="prepared &quot;before each&quot; hook for &quot;down hook&quot;" time="0.001" classname="&quot;before each&quot; hook for &quot;down hook&quot;">
      <failure message="connect ECONNREFUSED 127.0.0.1:7000" type="Error"><![CDATA[Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16)]]></failure>
    </testcase>
  </testsuite>
</testsuites>