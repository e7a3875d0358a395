<testsuite name="Mocha Tests" tests="2" failures="0" errors="3" skipped="-1" timestamp="Fri, 01 Jan 2027 19:50:45 GMT" time="0.018">
<testcase classname="shop" name="down plain" file="/shop/javascript/shop.test.js" time="0.009"><failure>connect ECONNREFUSED 127.0.0.1:7000
Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:1611:16)</failure></testcase>
<testcase classname="shop" name="down cause" file="/shop/javascript/shop.test.js" time="0.005"><failure>no order
Error: no order
    at /shop/javascript/shop.test.js:9:68
    at process.processTicksAndRejections (node:internal/process/task_queues:95:5)</failure></testcase>
<testcase classname="prepared" name="&#x22;before each&#x22; hook for &#x22;down hook&#x22;" file="/shop/javascript/shop.test.js" time="0"><failure>connect ECONNREFUSED 127.0.0.1:7000
Error: connect ECONNREFUSED 127.0.0.1:7000
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:1611:16)</failure></testcase>
</testsuite>
