<?xml version="1.0" encoding="UTF-8" ?>
<testsuites name="vitest tests" tests="6" failures="3" errors="0" time="0.026875245">
    <testsuite name="shop.test.js" timestamp="2027-01-07T22:48:26.225Z" hostname="localhost" tests="6" failures="3" errors="0" skipped="3" time="0.026875245">
        <testcase classname="shop.test.js" name="shop &gt; down plain" time="0.009955739">
            <failure message="connect ECONNREFUSED 127.0.0.1:7000" type="Error">
Error: connect ECONNREFUSED 127.0.0.1:7000
⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯
Serialized Error: { errno: -111, code: &apos;ECONNREFUSED&apos;, syscall: &apos;connect&apos;, address: &apos;127.0.0.1&apos;, port: 7000 }
            </failure>
        </testcase>
        <testcase classname="shop.test.js" name="shop &gt; down cause" time="0.009299908">
            <failure message="no order" type="Error">
Error: no order
 ❯ shop.test.js:9:68

Caused by: Caused by: Error: connect ECONNREFUSED 127.0.0.1:7000
⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯
Serialized Error: { errno: -111, code: &apos;ECONNREFUSED&apos;, syscall: &apos;connect&apos;, address: &apos;127.0.0.1&apos;, port: 7000 }
            </failure>
        </testcase>
        <testcase classname="shop.test.js" name="shop &gt; wrong ECONNREFUSED" time="0">
            <skipped/>
        </testcase>
        <testcase classname="shop.test.js" name="shop &gt; wrong source" time="0">
            <skipped/>
        </testcase>
        <testcase classname="shop.test.js" name="shop &gt; wrong type" time="0">
            <skipped/>
        </testcase>
        <testcase classname="shop.test.js" name="prepared &gt; down hook" time="0.001677345">
            <failure message="connect ECONNREFUSED 127.0.0.1:7000" type="Error">
Error: connect ECONNREFUSED 127.0.0.1:7000
⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯⎯
Serialized Error: { errno: -111, code: &apos;ECONNREFUSED&apos;, syscall: &apos;connect&apos;, address: &apos;127.0.0.1&apos;, port: 7000 }
            </failure>
        </testcase>
    </testsuite>
</testsuites>
