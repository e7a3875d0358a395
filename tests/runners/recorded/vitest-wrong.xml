<?xml version="1.0" encoding="UTF-8" ?>
<testsuites name="vitest tests" tests="6" failures="3" errors="0" time="0.031049352">
    <testsuite name="shop.test.js" timestamp="2027-01-07T22:48:31.524Z" hostname="localhost" tests="6" failures="3" errors="0" skipped="3" time="0.031049352">
        <testcase classname="shop.test.js" name="shop &gt; down plain" time="0">
            <skipped/>
        </testcase>
        <testcase classname="shop.test.js" name="shop &gt; down cause" time="0">
            <skipped/>
        </testcase>
        <testcase classname="shop.test.js" name="shop &gt; wrong ECONNREFUSED" time="0.019773568">
            <failure message="expected 3 to be 4 // Object.is equality" type="AssertionError">
AssertionError: expected 3 to be 4 // Object.is equality

- Expected
+ Received

- 4
+ 3

 ❯ shop.test.js:10:65
            </failure>
        </testcase>
        <testcase classname="shop.test.js" name="shop &gt; wrong source" time="0.007282946">
            <failure message="The expression evaluated to a falsy value:

  assert.ok(code === &quot;ECONNREFUSED&quot;)
" type="AssertionError">
AssertionError: The expression evaluated to a falsy value:

  assert.ok(code === &quot;ECONNREFUSED&quot;)


- Expected
+ Received

- true
+ false

 ❯ shop.test.js:13:12
            </failure>
        </testcase>
        <testcase classname="shop.test.js" name="shop &gt; wrong type" time="0.000720902">
            <failure message="Expected property name or &apos;}&apos; in JSON at position 1 (line 1 column 2)" type="SyntaxError">
SyntaxError: Expected property name or &apos;}&apos; in JSON at position 1 (line 1 column 2)
 ❯ shop.test.js:15:31
            </failure>
        </testcase>
        <testcase classname="shop.test.js" name="prepared &gt; down hook" time="0">
            <skipped/>
        </testcase>
    </testsuite>
</testsuites>
