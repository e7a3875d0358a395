<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="jest tests" tests="6" failures="3" errors="0" time="0.885">
  <testsuite name="shop" errors="0" failures="3" skipped="3" timestamp="2027-01-01T19:50:52" time="0.789" tests="6">
    <testcase classname="shop down plain" name="shop down plain" time="0">
      <skipped/>
    </testcase>
    <testcase classname="shop down cause" name="shop down cause" time="0">
      <skipped/>
    </testcase>
    <testcase classname="shop wrong ECONNREFUSED" name="shop wrong ECONNREFUSED" time="0.01">
      <failure>Error: expect(received).toBe(expected) // Object.is equality

Expected: 4
Received: 3
    at Object.toBe (/shop/javascript/shop.test.js:10:65)
    at Promise.then.completed (/node_modules/jest-circus/build/utils.js:298:28)
    at new Promise (&lt;anonymous&gt;)
    at callAsyncCircusFn (/node_modules/jest-circus/build/utils.js:231:10)
    at _callCircusTest (/node_modules/jest-circus/build/run.js:316:40)
    at _runTest (/node_modules/jest-circus/build/run.js:252:3)
    at _runTestsForDescribeBlock (/node_modules/jest-circus/build/run.js:126:9)
    at _runTestsForDescribeBlock (/node_modules/jest-circus/build/run.js:121:9)
    at run (/node_modules/jest-circus/build/run.js:71:3)
    at runAndTransformResultsToJestFormat (/node_modules/jest-circus/build/legacy-code-todo-rewrite/jestAdapterInit.js:122:21)
    at jestAdapter (/node_modules/jest-circus/build/legacy-code-todo-rewrite/jestAdapter.js:79:19)
    at runTestInternal (/node_modules/jest-runner/build/runTest.js:367:16)
    at runTest (/node_modules/jest-runner/build/runTest.js:444:34)</failure>
    </testcase>
    <testcase classname="shop wrong source" name="shop wrong source" time="0.038">
      <failure>assert(received)

Expected value to be equal to:
  true
Received:
  false
    at Object.ok (/shop/javascript/shop.test.js:13:12)
    at Promise.then.completed (/node_modules/jest-circus/build/utils.js:298:28)
    at new Promise (&lt;anonymous&gt;)
    at callAsyncCircusFn (/node_modules/jest-circus/build/utils.js:231:10)
    at _callCircusTest (/node_modules/jest-circus/build/run.js:316:40)
    at _runTest (/node_modules/jest-circus/build/run.js:252:3)
    at _runTestsForDescribeBlock (/node_modules/jest-circus/build/run.js:126:9)
    at _runTestsForDescribeBlock (/node_modules/jest-circus/build/run.js:121:9)
    at run (/node_modules/jest-circus/build/run.js:71:3)
    at runAndTransformResultsToJestFormat (/node_modules/jest-circus/build/legacy-code-todo-rewrite/jestAdapterInit.js:122:21)
    at jestAdapter (/node_modules/jest-circus/build/legacy-code-todo-rewrite/jestAdapter.js:79:19)
    at runTestInternal (/node_modules/jest-runner/build/runTest.js:367:16)
    at runTest (/node_modules/jest-runner/build/runTest.js:444:34)</failure>
    </testcase>
    <testcase classname="shop wrong type" name="shop wrong type" time="0">
      <failure>SyntaxError: Expected property name or &apos;}&apos; in JSON at position 1
    at JSON.parse (&lt;anonymous&gt;)
    at Object.parse (/shop/javascript/shop.test.js:15:31)
    at Promise.then.completed (/node_modules/jest-circus/build/utils.js:298:28)
    at new Promise (&lt;anonymous&gt;)
    at callAsyncCircusFn (/node_modules/jest-circus/build/utils.js:231:10)
    at _callCircusTest (/node_modules/jest-circus/build/run.js:316:40)
    at _runTest (/node_modules/jest-circus/build/run.js:252:3)
    at _runTestsForDescribeBlock (/node_modules/jest-circus/build/run.js:126:9)
    at _runTestsForDescribeBlock (/node_modules/jest-circus/build/run.js:121:9)
    at run (/node_modules/jest-circus/build/run.js:71:3)
    at runAndTransformResultsToJestFormat (/node_modules/jest-circus/build/legacy-code-todo-rewrite/jestAdapterInit.js:122:21)
    at jestAdapter (/node_modules/jest-circus/build/legacy-code-todo-rewrite/jestAdapter.js:79:19)
    at runTestInternal (/node_modules/jest-runner/build/runTest.js:367:16)
    at runTest (/node_modules/jest-runner/build/runTest.js:444:34)</failure>
    </testcase>
    <testcase classname="prepared down hook" name="prepared down hook" time="0">
      <skipped/>
    </testcase>
  </testsuite>
</testsuites>