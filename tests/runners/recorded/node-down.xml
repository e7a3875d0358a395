<?xml version="1.0" encoding="utf-8"?>
<testsuites>
	<testsuite name="shop" time="0.067865" disabled="0" errors="0" tests="5" failures="2" skipped="3" hostname="localhost">
		<testcase name="down plain" time="0.037722" classname="test" failure="connect ECONNREFUSED 127.0.0.1:7000">
			<failure type="testCodeFailure" message="connect ECONNREFUSED 127.0.0.1:7000">
Error [ERR_TEST_FAILURE]: connect ECONNREFUSED 127.0.0.1:7000
    at async Promise.all (index 0) {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: Error: connect ECONNREFUSED 127.0.0.1:7000
      at TCPConnectWrap.afterConnect [as oncomplete] (node:net:1611:16) {
    errno: -111,
    code: 'ECONNREFUSED',
    syscall: 'connect',
    address: '127.0.0.1',
    port: 7000
  }
}
			</failure>
		</testcase>
		<testcase name="down cause" time="0.014087" classname="test" failure="no order">
			<failure type="testCodeFailure" message="no order">
[Error [ERR_TEST_FAILURE]: no order] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: Error: no order
      at /shop/javascript/shop.test.js:9:68
      at process.processTicksAndRejections (node:internal/process/task_queues:95:5)
      at async Test.run (node:internal/test_runner/test:797:9)
      at async Suite.processPendingSubtests (node:internal/test_runner/test:526:7) {
    [cause]: Error: connect ECONNREFUSED 127.0.0.1:7000
        at TCPConnectWrap.afterConnect [as oncomplete] (node:net:1611:16) {
      errno: -111,
      code: 'ECONNREFUSED',
      syscall: 'connect',
      address: '127.0.0.1',
      port: 7000
    }
  }
}
			</failure>
		</testcase>
		<testcase name="wrong ECONNREFUSED" time="0.013235" classname="test">
			<skipped type="skipped" message="test name does not match pattern"/>
		</testcase>
		<testcase name="wrong source" time="0.000239" classname="test">
			<skipped type="skipped" message="test name does not match pattern"/>
		</testcase>
		<testcase name="wrong type" time="0.000169" classname="test">
			<skipped type="skipped" message="test name does not match pattern"/>
		</testcase>
	</testsuite>
	<testsuite name="prepared" time="0.028739" disabled="0" errors="0" tests="1" failures="1" skipped="0" hostname="localhost">
		<testcase name="down hook" time="0.028220" classname="test" failure="failed running beforeEach hook">
			<failure type="hookFailed" message="failed running beforeEach hook">
Error [ERR_TEST_FAILURE]: failed running beforeEach hook
    at async Promise.all (index 0) {
  code: 'ERR_TEST_FAILURE',
  failureType: 'hookFailed',
  cause: Error: connect ECONNREFUSED 127.0.0.1:7000
      at TCPConnectWrap.afterConnect [as oncomplete] (node:net:1611:16) {
    errno: -111,
    code: 'ECONNREFUSED',
    syscall: 'connect',
    address: '127.0.0.1',
    port: 7000
  }
}
			</failure>
		</testcase>
	</testsuite>
	<!-- tests 6 -->
	<!-- suites 2 -->
	<!-- pass 0 -->
	<!-- fail 3 -->
	<!-- cancelled 0 -->
	<!-- skipped 3 -->
	<!-- todo 0 -->
	<!-- duration_ms 703.55988 -->
</testsuites>
