import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;

import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MutableRecordBatch;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/** Prints the table in its argument again, with what Kafka's classes say about each batch in the second column. */
public class Verdicts {
    public static void main(String[] arguments) throws Exception {
        List<String> lines = Files.readAllLines(Path.of(arguments[0]));
        System.out.println(lines.get(0));
        for (String line : lines.subList(1, lines.size())) {
            String[] columns = line.split("\t", -1);
            byte[] batch = HexFormat.of().parseHex(columns[columns.length - 1]);
            String broker = verdict(batch, true);
            String consumer = verdict(batch, false);
            boolean agree = broker.equals(consumer) || broker.startsWith("refuses") && consumer.startsWith("refuses");
            columns[1] = agree ? consumer : "broker " + broker + "; consumer " + consumer;
            System.out.println(String.join("\t", columns));
        }
    }

    /** Brokers skip keys and values when they validate a batch. */
    static String verdict(byte[] bytes, boolean isBroker) {
        int count = 0;
        try {
            for (MutableRecordBatch batch : MemoryRecords.readableRecords(ByteBuffer.wrap(bytes)).batches()) {
                batch.ensureValid();
                BufferSupplier buffers = BufferSupplier.create();
                Iterator<Record> records = isBroker ? batch.skipKeyValueIterator(buffers) : batch.streamingIterator(buffers);
                for (; records.hasNext(); count++) {
                    records.next().ensureValid();
                }
            }
            return "reads " + count;
        } catch (Throwable error) {
            while (error.getCause() != null) {
                error = error.getCause();
            }
            return "refuses: " + error.getClass().getSimpleName() + ": " + error.getMessage();
        }
    }
}
