<testsuite name="Mocha Tests" tests="2" failures="0" errors="3" skipped="-1" timestamp="Thu, 07 Jan 2027 22:48:23 GMT" time="0.017">
<testcase classname="shop" name="down plain" file="/shop/javascript/shop.test.js" time="0.003"><failure>connect ECONNREFUSED 127.0.0.1:7000
Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16)</failure></testcase>
<testcase classname="shop" name="down cause" file="/shop/javascript/shop.test.js" time="0.001"><failure>no order
Error: no order
    at /shop/javascript/shop.test.js:9:68
    at process.processTicksAndRejections (node:internal/process/task_queues:104:5)</failure></testcase>
<testcase classname="prepared" name="&#x22;before each&#x22; hook for &#x22;down hook&#x22;" file="/shop/javascript/shop.test.js" time="0.006"><failure>connect ECONNREFUSED 127.0.0.1:7000
Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16)</failure></testcase>
</testsuite>
