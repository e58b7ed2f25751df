apiVersion: apps/v1
kind: any
metadata:
  name: any
spec:
  template:
    spec:
      volumes:
        - name: state
          emptyDir: null
          persistentVolumeClaim:
            claimName: loadswarm-history
