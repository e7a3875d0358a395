<?xml version="1.0" encoding="utf-8"?>
<testsuites>
	<testsuite name="shop" time="0.036396" disabled="0" errors="0" tests="2" failures="2" skipped="0" timestamp="2027-01-07T22:48:19.561Z" hostname="localhost">
		<testcase name="down plain" time="0.022672" classname="shop" file="/shop/javascript/shop.test.js">
			<failure type="testCodeFailure" message="connect ECONNREFUSED 127.0.0.1:7000">
[Error [ERR_TEST_FAILURE]: connect ECONNREFUSED 127.0.0.1:7000] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: Error: connect ECONNREFUSED 127.0.0.1:7000
      at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16) {
    errno: -111,
    code: 'ECONNREFUSED',
    syscall: 'connect',
    address: '127.0.0.1',
    port: 7000
  }
}
			</failure>
		</testcase>
		<testcase name="down cause" time="0.011099" classname="shop" file="/shop/javascript/shop.test.js">
			<failure type="testCodeFailure" message="no order">
[Error [ERR_TEST_FAILURE]: no order] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: Error: no order
      at /shop/javascript/shop.test.js:9:68
      at process.processTicksAndRejections (node:internal/process/task_queues:104:5)
      at async Test.run (node:internal/test_runner/test:1453:7)
      at async Suite.processPendingSubtests (node:internal/test_runner/test:1018:7) {
    [cause]: Error: connect ECONNREFUSED 127.0.0.1:7000
        at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16) {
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
	</testsuite>
	<testsuite name="prepared" time="0.018410" disabled="0" errors="0" tests="1" failures="1" skipped="0" timestamp="2027-01-07T22:48:19.601Z" hostname="localhost">
		<testcase name="down hook" time="0.017834" classname="prepared" file="/shop/javascript/shop.test.js">
			<failure type="hookFailed" message="failed running beforeEach hook">
[Error [ERR_TEST_FAILURE]: failed running beforeEach hook] {
  code: 'ERR_TEST_FAILURE',
  failureType: 'hookFailed',
  cause: Error: connect ECONNREFUSED 127.0.0.1:7000
      at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16) {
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
	<!-- tests 3 -->
	<!-- suites 2 -->
	<!-- pass 0 -->
	<!-- fail 3 -->
	<!-- cancelled 0 -->
	<!-- skipped 0 -->
	<!-- todo 0 -->
	<!-- duration_ms 329.943888 -->
</testsuites>
