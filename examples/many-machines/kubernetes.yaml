# Tests with the machines of a Kubernetes cluster. IMAGE is an image with the program `whitewater`. All machines share the
# volume `whitewater`, which must contain the plan:
#
#   whitewater plan --slices 50 --times 10 > plan.txt
#
# When the job has ended, run `whitewater merge runs/test-all*` in this volume.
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
      containers:
        - name: whitewater
          image: IMAGE
          workingDir: /results
          command: [sh, -c, 'sed -n "$((JOB_COMPLETION_INDEX + 1))p" plan.txt | sh']
          # Other systems than Whitewater's own need namespaces, /dev/net/tun and /dev/fuse. For them, put the system into
          # the image and its file into the volume, and add:
          # securityContext: { privileged: true }
          resources:
            requests: { cpu: "2", memory: 2Gi }
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: whitewater }
