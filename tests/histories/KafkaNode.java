/**
 * Formats the disk of a node if asked to, and runs the node. One JVM for both saves seconds.
 *
 * <p>Arguments: the properties file, and then those of kafka-storage.sh.
 */
public class KafkaNode {
    public static void main(String[] args) throws Exception {
        String[] format = java.util.Arrays.copyOfRange(args, 1, args.length);
        if (format.length > 0 && kafka.tools.StorageTool.execute(format, System.out) != 0) {
            System.exit(1);
        }
        kafka.Kafka.main(new String[] {args[0]});
    }
}
