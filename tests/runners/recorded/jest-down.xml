<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="jest tests" tests="6" failures="3" errors="0" time="1.562">
  <testsuite name="shop" errors="0" failures="3" skipped="3" timestamp="2027-01-07T22:48:21" time="1.023" tests="6">
    <testcase classname="shop down plain" name="shop down plain" time="0.006">
      <failure>Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16)</failure>
    </testcase>
    <testcase classname="shop down cause" name="shop down cause" time="0.002">
      <failure>Error: no order
    at /shop/javascript/shop.test.js:9:68
    at processTicksAndRejections (node:internal/process/task_queues:104:5)

[cause]: Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16)</failure>
    </testcase>
    <testcase classname="shop wrong ECONNREFUSED" name="shop wrong ECONNREFUSED" time="0">
      <skipped/>
    </testcase>
    <testcase classname="shop wrong source" name="shop wrong source" time="0">
      <skipped/>
    </testcase>
    <testcase classname="shop wrong type" name="shop wrong type" time="0">
      <skipped/>
    </testcase>
    <testcase classname="prepared down hook" name="prepared down hook" time="0.005">
      <failure>Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16)</failure>
    </testcase>
  </testsuite>
</testsuites>