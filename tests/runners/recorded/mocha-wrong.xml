<testsuite name="Mocha Tests" tests="3" failures="0" errors="3" skipped="0" timestamp="Thu, 07 Jan 2027 22:48:29 GMT" time="0.029">
<testcase classname="shop" name="wrong ECONNREFUSED" file="/shop/javascript/shop.test.js" time="0.002"><failure>Expected values to be strictly equal:

3 !== 4


      + expected - actual

      -3
      +4
      
AssertionError [ERR_ASSERTION]: Expected values to be strictly equal:

3 !== 4

    at Context.&#x3C;anonymous&#x3E; (shop.test.js:10:82)
    at process.processImmediate (node:internal/timers:574:21)</failure></testcase>
<testcase classname="shop" name="wrong source" file="/shop/javascript/shop.test.js" time="0.019"><failure>The expression evaluated to a falsy value:

  assert.ok(code === &#x22;ECONNREFUSED&#x22;)


      + expected - actual

      -false
      +true
      
AssertionError [ERR_ASSERTION]: The expression evaluated to a falsy value:

  assert.ok(code === &#x22;ECONNREFUSED&#x22;)

    at Context.&#x3C;anonymous&#x3E; (shop.test.js:13:12)
    at process.processImmediate (node:internal/timers:574:21)</failure></testcase>
<testcase classname="shop" name="wrong type" file="/shop/javascript/shop.test.js" time="0"><failure>Expected property name or &#x27;}&#x27; in JSON at position 1 (line 1 column 2)
SyntaxError: Expected property name or &#x27;}&#x27; in JSON at position 1 (line 1 column 2)
    at JSON.parse (&#x3C;anonymous&#x3E;)
    at Context.&#x3C;anonymous&#x3E; (shop.test.js:15:31)
    at process.processImmediate (node:internal/timers:574:21)</failure></testcase>
</testsuite>
