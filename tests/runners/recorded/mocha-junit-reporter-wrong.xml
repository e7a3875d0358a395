<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="Mocha Tests" time="0.021" tests="5" failures="3">
  <testsuite name="Root Suite" timestamp="2027-01-07T22:48:30" tests="0" time="0.000" failures="0">
  </testsuite>
  <testsuite name="shop" timestamp="2027-01-07T22:48:30" tests="5" file="/shop/javascript/shop.test.js" time="0.020" failures="3">
    <testcase name="shop wrong ECONNREFUSED" time="0.005" classname="wrong ECONNREFUSED">
      <failure message="Expected values to be strictly equal:

3 !== 4
" type="AssertionError"><![CDATA[AssertionError [ERR_ASSERTION]: Expected values to be strictly equal:

3 !== 4

    at Context.<anonymous> (shop.test.js:10:82)
    at process.processImmediate (node:internal/timers:574:21)

      + expected - actual

      -3
      +4
      ]]></failure>
    </testcase>
    <testcase name="shop wrong source" time="0.009" classname="wrong source">
      <failure message="The expression evaluated to a falsy value:

  assert.ok(code === &quot;ECONNREFUSED&quot;)
" type="AssertionError"><![CDATA[AssertionError [ERR_ASSERTION]: The expression evaluated to a falsy value:

  assert.ok(code === "ECONNREFUSED")

    at Context.<anonymous> (shop.test.js:13:12)
    at process.processImmediate (node:internal/timers:574:21)

      + expected - actual

      -false
      +true
      ]]></failure>
    </testcase>
    <testcase name="shop wrong type" time="0.000" classname="wrong type">
      <failure message="Expected property name or &apos;}&apos; in JSON at position 1 (line 1 column 2)" type="SyntaxError"><![CDATA[SyntaxError: Expected property name or '}' in JSON at position 1 (line 1 column 2)
    at JSON.parse (<anonymous>)
    at Context.<anonymous> (shop.test.js:15:31)
    at process.processImmediate (node:internal/timers:574:21)]]></failure>
    </testcase>
  </testsuite>
</testsuites>