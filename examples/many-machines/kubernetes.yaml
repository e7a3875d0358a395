# Tests with the machines of a Kubernetes cluster. IMAGE is an image with the program `whitewater`, and with the system to
# test. All machines share the volume `whitewater`, which must contain the plan, and the file of a system of your own:
#
#   whitewater plan --slices 50 --times 10 > plan.txt
#
# When the job has ended, run `whitewater merge runs/test-all*` in this volume.
#
# The job is privileged, because a container otherwise refuses the sandbox its namespaces, its own /proc, /dev/net/tun and
# /dev/fuse. So its Kubernetes namespace must allow privileged pods, and user 1000 must be able to write to the volume.
# docs/reference/limitations.md says what the machines must allow. Try them with `command: [whitewater, doctor]` and `completions: 1`.
apiVersion: batch/v1
kind: Job
metadata:
  name: whitewater
spec:
  completionMode: Indexed
  completions: 50
  parallelism: 10
  # A test that fails is a result, so it is not repeated, and the other ones go on.
  backoffLimitPerIndex: 0
  template:
    spec:
      restartPolicy: Never
      # Whitewater does not talk to Kubernetes.
      automountServiceAccountToken: false
      # Whitewater needs no capability outside of its own user namespace, and a user other than root has none.
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      containers:
        - name: whitewater
          image: IMAGE
          workingDir: /results
          command: [sh, -c, 'sed -n "$((JOB_COMPLETION_INDEX + 1))p" plan.txt | sh']
          # A sandbox opens /dev/net/tun and /dev/fuse, creates namespaces and mounts /proc. No weaker setting of a pod
          # allows the devices. Remove this line if you test only Whitewater's own store, which needs no sandbox.
          securityContext: { privileged: true }
          resources:
            requests: { cpu: "2", memory: 2Gi }
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: whitewater }
