<?xml version="1.0" encoding="utf-8"?>
<testsuites>
	<testsuite name="shop" time="0.044109" disabled="0" errors="0" tests="5" failures="3" skipped="2" hostname="localhost">
		<testcase name="down plain" time="0.006148" classname="test">
			<skipped type="skipped" message="test name does not match pattern"/>
		</testcase>
		<testcase name="down cause" time="0.000269" classname="test">
			<skipped type="skipped" message="test name does not match pattern"/>
		</testcase>
		<testcase name="wrong ECONNREFUSED" time="0.006467" classname="test" failure="Expected values to be strictly equal:3 !== 4">
			<failure type="testCodeFailure" message="Expected values to be strictly equal:3 !== 4">
[Error [ERR_TEST_FAILURE]: Expected values to be strictly equal:

3 !== 4
] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: AssertionError [ERR_ASSERTION]: Expected values to be strictly equal:
  
  3 !== 4
  
      at TestContext.&lt;anonymous> (/shop/javascript/shop.test.js:10:82)
      at Test.runInAsyncScope (node:async_hooks:206:9)
      at Test.run (node:internal/test_runner/test:796:25)
      at Suite.processPendingSubtests (node:internal/test_runner/test:526:18)
      at Test.postRun (node:internal/test_runner/test:889:19)
      at Test.run (node:internal/test_runner/test:835:12)
      at async Suite.processPendingSubtests (node:internal/test_runner/test:526:7) {
    generatedMessage: true,
    code: 'ERR_ASSERTION',
    actual: 3,
    expected: 4,
    operator: 'strictEqual'
  }
}
			</failure>
		</testcase>
		<testcase name="wrong source" time="0.028036" classname="test" failure="The expression evaluated to a falsy value:  assert.ok(code === &amp;quot;ECONNREFUSED&amp;quot;)">
			<failure type="testCodeFailure" message="The expression evaluated to a falsy value:  assert.ok(code === &amp;quot;ECONNREFUSED&amp;quot;)">
[Error [ERR_TEST_FAILURE]: The expression evaluated to a falsy value:

  assert.ok(code === "ECONNREFUSED")
] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: AssertionError [ERR_ASSERTION]: The expression evaluated to a falsy value:
  
    assert.ok(code === "ECONNREFUSED")
  
      at TestContext.&lt;anonymous> (/shop/javascript/shop.test.js:13:12)
      at Test.runInAsyncScope (node:async_hooks:206:9)
      at Test.run (node:internal/test_runner/test:796:25)
      at Suite.processPendingSubtests (node:internal/test_runner/test:526:18)
      at Test.postRun (node:internal/test_runner/test:889:19)
      at Test.run (node:internal/test_runner/test:835:12)
      at async Suite.processPendingSubtests (node:internal/test_runner/test:526:7) {
    generatedMessage: true,
    code: 'ERR_ASSERTION',
    actual: false,
    expected: true,
    operator: '=='
  }
}
			</failure>
		</testcase>
		<testcase name="wrong type" time="0.000254" classname="test" failure="Expected property name or '}' in JSON at position 1">
			<failure type="testCodeFailure" message="Expected property name or '}' in JSON at position 1">
[Error [ERR_TEST_FAILURE]: Expected property name or '}' in JSON at position 1] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: SyntaxError [Error]: Expected property name or '}' in JSON at position 1
      at JSON.parse (&lt;anonymous>)
      at TestContext.&lt;anonymous> (/shop/javascript/shop.test.js:15:31)
      at Test.runInAsyncScope (node:async_hooks:206:9)
      at Test.run (node:internal/test_runner/test:796:25)
      at Suite.processPendingSubtests (node:internal/test_runner/test:526:18)
      at Test.postRun (node:internal/test_runner/test:889:19)
      at Test.run (node:internal/test_runner/test:835:12)
      at async Suite.processPendingSubtests (node:internal/test_runner/test:526:7)
}
			</failure>
		</testcase>
	</testsuite>
	<testsuite name="prepared" time="0.000467" disabled="0" errors="0" tests="1" failures="0" skipped="1" hostname="localhost">
		<testcase name="down hook" time="0.000233" classname="test">
			<skipped type="skipped" message="test name does not match pattern"/>
		</testcase>
	</testsuite>
	<!-- tests 6 -->
	<!-- suites 2 -->
	<!-- pass 0 -->
	<!-- fail 3 -->
	<!-- cancelled 0 -->
	<!-- skipped 3 -->
	<!-- todo 0 -->
	<!-- duration_ms 577.816875 -->
</testsuites>
