<?xml version="1.0" encoding="utf-8"?>
<testsuites>
	<testsuite name="shop" time="0.089456" disabled="0" errors="0" tests="3" failures="3" skipped="0" timestamp="2027-01-07T22:48:26.682Z" hostname="localhost">
		<testcase name="wrong ECONNREFUSED" time="0.001987" classname="shop" file="/shop/javascript/shop.test.js">
			<failure type="testCodeFailure" message="Expected values to be strictly equal:&#10;&#10;3 !== 4">
Error [ERR_TEST_FAILURE]: Expected values to be strictly equal:

3 !== 4

    at new Promise (&lt;anonymous>) {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: AssertionError [ERR_ASSERTION]: Expected values to be strictly equal:
  
  3 !== 4
  
      at TestContext.&lt;anonymous> (/shop/javascript/shop.test.js:10:82)
      at Test.runInAsyncScope (node:internal/test_runner/test:896:14)
      at Test.run (node:internal/test_runner/test:1446:25)
      at Test.start (node:internal/test_runner/test:1306:17)
      at node:internal/test_runner/test:1949:81
      at node:internal/per_context/primordials:567:39
      at new Promise (&lt;anonymous>)
      at node:internal/per_context/primordials:558:3
      at Suite.run (node:internal/test_runner/test:1949:23)
      at async startSubtestAfterBootstrap (node:internal/test_runner/harness:363:3) {
    generatedMessage: true,
    code: 'ERR_ASSERTION',
    actual: 3,
    expected: 4,
    operator: 'strictEqual',
    diff: 'simple'
  }
}
			</failure>
		</testcase>
		<testcase name="wrong source" time="0.081292" classname="shop" file="/shop/javascript/shop.test.js">
			<failure type="testCodeFailure" message="The expression evaluated to a falsy value:&#10;&#10;  assert.ok(code === &quot;ECONNREFUSED&quot;)">
[Error [ERR_TEST_FAILURE]: The expression evaluated to a falsy value:

  assert.ok(code === "ECONNREFUSED")
] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: AssertionError [ERR_ASSERTION]: The expression evaluated to a falsy value:
  
    assert.ok(code === "ECONNREFUSED")
  
      at TestContext.&lt;anonymous> (/shop/javascript/shop.test.js:13:12)
      at Test.runInAsyncScope (node:internal/test_runner/test:896:14)
      at Test.run (node:internal/test_runner/test:1446:25)
      at Suite.processPendingSubtests (node:internal/test_runner/test:1018:18)
      at Test.postRun (node:internal/test_runner/test:1588:19)
      at Test.run (node:internal/test_runner/test:1511:12) {
    generatedMessage: true,
    code: 'ERR_ASSERTION',
    actual: false,
    expected: true,
    operator: '==',
    diff: 'simple'
  }
}
			</failure>
		</testcase>
		<testcase name="wrong type" time="0.000333" classname="shop" file="/shop/javascript/shop.test.js">
			<failure type="testCodeFailure" message="Expected property name or '}' in JSON at position 1 (line 1 column 2)">
[Error [ERR_TEST_FAILURE]: Expected property name or '}' in JSON at position 1 (line 1 column 2)] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: SyntaxError [Error]: Expected property name or '}' in JSON at position 1 (line 1 column 2)
      at JSON.parse (&lt;anonymous>)
      at TestContext.&lt;anonymous> (/shop/javascript/shop.test.js:15:31)
      at Test.runInAsyncScope (node:internal/test_runner/test:896:14)
      at Test.run (node:internal/test_runner/test:1446:25)
      at Suite.processPendingSubtests (node:internal/test_runner/test:1018:18)
      at Test.postRun (node:internal/test_runner/test:1588:19)
      at Test.run (node:internal/test_runner/test:1511:12)
      at async Suite.processPendingSubtests (node:internal/test_runner/test:1018:7)
}
			</failure>
		</testcase>
	</testsuite>
	<!-- tests 3 -->
	<!-- suites 1 -->
	<!-- pass 0 -->
	<!-- fail 3 -->
	<!-- cancelled 0 -->
	<!-- skipped 0 -->
	<!-- todo 0 -->
	<!-- duration_ms 306.552266 -->
</testsuites>
